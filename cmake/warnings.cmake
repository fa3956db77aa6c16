set(PAYLEDGER_WARNINGS
    -Wall -Wextra -Werror -Wpedantic -Wshadow -Wconversion -Wsign-conversion -Wcast-qual
    -Wcast-align -Wstrict-prototypes -Wmissing-prototypes -Wold-style-definition -Wpointer-arith
    -Wwrite-strings -Wvla -Wundef -Wformat=2 -Wswitch-enum -Wimplicit-fallthrough
    -Wnull-dereference -Wdouble-promotion
    # Rows of tables leave out the last columns that they do not need.
    -Wno-missing-field-initializers)
if(CMAKE_C_COMPILER_ID STREQUAL "GNU")
    list(APPEND PAYLEDGER_WARNINGS -Wlogical-op -Wduplicated-cond -Wduplicated-branches)
endif()
# A newer compiler's warnings must not stop a user's build.
if(NOT "$ENV{PAYLEDGER_WERROR}" STREQUAL "")
    set(PAYLEDGER_WERROR "$ENV{PAYLEDGER_WERROR}")
endif()
if(NOT PAYLEDGER_WERROR)
    list(REMOVE_ITEM PAYLEDGER_WARNINGS -Werror)
endif()

add_compile_options(-fstack-protector-strong -fno-common -fno-omit-frame-pointer)
if(PAYLEDGER_HARDENED)
    add_compile_options(-U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2)
    add_link_options(-pie -Wl,-z,relro,-z,now)
endif()
if(PAYLEDGER_SANITIZE)
    add_compile_options(-fsanitize=${PAYLEDGER_SANITIZE} -fno-sanitize-recover=all)
    add_link_options(-fsanitize=${PAYLEDGER_SANITIZE})
    # Reports need only functions and lines. Full debug information takes a third of the build.
    add_compile_options(-g1)
    if(CMAKE_C_COMPILER_ID STREQUAL "GNU")
        # gcc's flow analysis raises false alarms inside sanitizer instrumentation.
        list(REMOVE_ITEM PAYLEDGER_WARNINGS -Wnull-dereference)
    endif()
endif()
if(PAYLEDGER_FUZZ)
    # The fuzzer sees which branches of the libraries an input reaches.
    add_compile_options(-fsanitize=fuzzer-no-link)
endif()
if(PAYLEDGER_COVERAGE)
    add_compile_options(--coverage)
    add_link_options(--coverage)
endif()

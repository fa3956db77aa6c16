# Link-time optimization for the two shipped programs. The libraries' objects also contain machine
# code, and all other programs link that: tests link as fast as without it, and --wrap still works.
# It is off with a compiler cache, which cannot cache the link step. gcc runs that step in parallel
# only if make is installed.
set(lto_default OFF)
if(PAYLEDGER_HARDENED AND CMAKE_C_COMPILER_ID STREQUAL "GNU" AND NOT CMAKE_C_COMPILER_LAUNCHER)
    set(lto_default ON)
endif()
option(PAYLEDGER_LTO "link-time optimization of payledgerd and payledger (gcc)" ${lto_default})

if(PAYLEDGER_LTO)
    set(PAYLEDGER_LTO_COMPILE -O3 -flto -ffat-lto-objects)
    if(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
        # For short copies, memcpy is faster than the `rep movs` that gcc would inline.
        list(APPEND PAYLEDGER_LTO_COMPILE -mstringop-strategy=libcall)
    endif()
    set(PAYLEDGER_LTO_LINK -flto -flto=auto) # only the plain -flto cancels -fno-lto
    add_link_options(-fno-lto)
endif()

# The two passes of scripts/build-profiled, which builds only the shipped programs. Threads lose
# some counts, and code that the training never ran must still be optimized for speed.
set(PAYLEDGER_PROFILE "" CACHE STRING "profile-guided optimization (gcc): generate or use")
if(PAYLEDGER_PROFILE)
    set(profile_generate -fprofile-generate -g0)
    set(profile_use -fprofile-use -fprofile-correction -fprofile-partial-training
        -Wno-missing-profile)
    list(REMOVE_ITEM PAYLEDGER_LTO_COMPILE -ffat-lto-objects)
    list(APPEND PAYLEDGER_LTO_COMPILE ${profile_${PAYLEDGER_PROFILE}})
    list(APPEND PAYLEDGER_LTO_LINK ${profile_${PAYLEDGER_PROFILE}})
endif()

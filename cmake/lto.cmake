# Link-time optimization, for packages and benchmarks. It makes the build much slower, and
# does not work with the --wrap of tests. gcc links in parallel only if make is installed.
option(PAYLEDGER_LTO "link-time optimization of payledgerd and payledger (gcc)" OFF)

if(PAYLEDGER_LTO)
    set(PAYLEDGER_LTO_COMPILE -O3 -g -flto)
    if(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
        # For short copies, memcpy is faster than the `rep movs` that gcc would inline.
        list(APPEND PAYLEDGER_LTO_COMPILE -mstringop-strategy=libcall)
    endif()
    set(PAYLEDGER_LTO_LINK -g -flto=auto)
endif()

# The two passes of scripts/build-profiled, which builds only the shipped programs. Threads lose
# some counts, and code that the training never ran must still be optimized for speed.
set(PAYLEDGER_PROFILE "" CACHE STRING "profile-guided optimization (gcc): generate or use")
if(PAYLEDGER_PROFILE)
    set(profile_generate -fprofile-generate -g0)
    set(profile_use -fprofile-use -fprofile-correction -fprofile-partial-training
        -Wno-missing-profile)
    list(APPEND PAYLEDGER_LTO_COMPILE ${profile_${PAYLEDGER_PROFILE}})
    list(APPEND PAYLEDGER_LTO_LINK ${profile_${PAYLEDGER_PROFILE}})
endif()

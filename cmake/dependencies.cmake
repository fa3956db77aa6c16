# The foreign libraries. scripts/missing-deps looks for the same ones.
find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)
find_package(OpenSSL 3 REQUIRED)
pkg_check_modules(UV REQUIRED IMPORTED_TARGET libuv)
pkg_check_modules(LMDB REQUIRED IMPORTED_TARGET lmdb)
pkg_check_modules(CJSON REQUIRED IMPORTED_TARGET libcjson)
unset(RAFT_FOUND CACHE) # the installed version may have changed since the last configuration
pkg_check_modules(RAFT IMPORTED_TARGET raft)

# raft before 0.22 counts replicas to commit entries of earlier terms (Raft paper, figure 8)
# and acknowledges indexes that it never checked: it loses acknowledged payments.
if(NOT RAFT_FOUND OR RAFT_VERSION VERSION_LESS 0.22.1)
    message(FATAL_ERROR
        "payledger needs libraft 0.22.1, found '${RAFT_VERSION}'. Older versions lose acknowledged "
        "payments. Run scripts/install-deps, or see "
        "docs/operations/other-systems.md#build-libraft")
endif()
# consensus/ writes internal fields of libraft, whose meaning any release may change.
if(RAFT_VERSION VERSION_GREATER 0.22.1 AND NOT "$ENV{PAYLEDGER_UNTESTED_RAFT}")
    message(FATAL_ERROR
        "payledger depends on internals of libraft 0.22.1, but found ${RAFT_VERSION}. See "
        "docs/operations/other-systems.md#build-libraft. To try this version anyway, set "
        "PAYLEDGER_UNTESTED_RAFT=1 in the environment.")
endif()

# Distributions disagree on whether wslay has a file for pkg-config or for CMake.
find_path(WSLAY_INCLUDE_DIR wslay/wslay.h HINTS ENV CPATH REQUIRED)
find_library(WSLAY_LIBRARY wslay HINTS ENV LIBRARY_PATH REQUIRED)
add_library(wslay INTERFACE)
target_include_directories(wslay SYSTEM INTERFACE ${WSLAY_INCLUDE_DIR})
target_link_libraries(wslay INTERFACE ${WSLAY_LIBRARY})

find_path(UNISTRING_INCLUDE_DIR unistr.h HINTS ENV CPATH REQUIRED)
find_library(UNISTRING_LIBRARY unistring HINTS ENV LIBRARY_PATH REQUIRED)
add_library(unistring INTERFACE)
target_include_directories(unistring SYSTEM INTERFACE ${UNISTRING_INCLUDE_DIR})
target_link_libraries(unistring INTERFACE ${UNISTRING_LIBRARY})

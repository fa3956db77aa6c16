# libraft computes the checksums of its log one byte at a time, which takes a tenth of the CPU time
# of large entries. Only a static link lets consensus/log/segment.c replace that private function,
# so the release build of payledgerd contains libraft if it is the version that the tests cover.
option(PAYLEDGER_STATIC_RAFT "link libraft into payledgerd where possible" ${PAYLEDGER_HARDENED})

# RAFT_VERSION describes only the library in RAFT_LIBDIR, so no cached path may stand in for it.
find_library(raft_archive NAMES libraft.a PATHS ${RAFT_LIBDIR} NO_DEFAULT_PATH NO_CACHE)
if(PAYLEDGER_STATIC_RAFT AND raft_archive AND RAFT_VERSION VERSION_EQUAL 0.22.1)
    include(CheckCSourceCompiles)
    set(static_raft -Wl,--whole-archive ${raft_archive} -Wl,--no-whole-archive -l:liblz4.so.1)
    block()
        set(CMAKE_REQUIRED_LINK_OPTIONS -pie)
        set(CMAKE_REQUIRED_LIBRARIES ${static_raft} PkgConfig::UV)
        check_c_source_compiles("int main(void) { return 0; }" PAYLEDGER_STATIC_RAFT_LINKS)
    endblock()
    if(PAYLEDGER_STATIC_RAFT_LINKS)
        target_link_libraries(payledgerd PRIVATE ${static_raft})
        target_link_options(payledgerd PRIVATE LINKER:--as-needed,--wrap=byteCrc32)
    endif()
endif()

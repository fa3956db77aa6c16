# The simulator: raft and LMDB are linked statically, since their insides are needed: a symbol of
# raft that makes it tell its callbacks, and LMDB's system calls, which the linker redirects.
file(GLOB simulation_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.c)
find_library(RAFT_STATIC NAMES libraft.a HINTS ${RAFT_LIBDIR} REQUIRED)
find_library(LMDB_STATIC NAMES liblmdb.a REQUIRED)

add_executable(payledger-sim ${simulation_sources})
target_compile_options(payledger-sim PRIVATE -O1)
# Whole: the linker comes here before the first call of LMDB, and would take the shared one instead.
target_link_libraries(payledger-sim PRIVATE pl_support pl_node ${RAFT_STATIC}
                      $<LINK_LIBRARY:WHOLE_ARCHIVE,${LMDB_STATIC}>)
foreach(symbol open close pwrite writev fdatasync fsync unlink statvfs fail_stop random_bytes
        log_write consensus_format process_boot_id log_abandon_look log_abandon datadir_new_life
        audit_covered_term)
    target_link_options(payledger-sim PRIVATE "LINKER:--wrap=${symbol}")
endforeach()
set_target_properties(payledger-sim PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})

foreach(script check same_trace)
    add_test(NAME simulation/${script}
             COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${script} $<TARGET_FILE:payledger-sim>)
    set_tests_properties(simulation/${script} PROPERTIES LABELS simulation TIMEOUT 1800)
endforeach()

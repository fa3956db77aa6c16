# Preloaded into a node whose disk is to be slow: never into anything that is instrumented.
if(NOT PAYLEDGER_SANITIZE AND NOT PAYLEDGER_FUZZ)
    add_library(slow_disk MODULE slow_disk.c)
    target_link_libraries(slow_disk PRIVATE ${CMAKE_DL_LIBS})
endif()

# Delays the peer links of a cluster.
add_executable(relay relay.c)

add_test(NAME unit/bench/compare COMMAND /usr/bin/python3 -B -m unittest discover
         -s ${CMAKE_CURRENT_SOURCE_DIR}/tests)
set_tests_properties(unit/bench/compare PROPERTIES LABELS unit TIMEOUT 300)

# What bench/run drives besides payledger's own programs: raft without a ledger, and payments into
# etcd, where the benchmark's packages are (scripts/install-deps --bench).
add_executable(raft_alone raft_alone.c)
target_compile_options(raft_alone PRIVATE ${PAYLEDGER_WARNINGS})
target_link_libraries(raft_alone PRIVATE pl_consensus pl_cli)

# gRPC's own client is C++: only this one program is, and only where it is measured.
pkg_check_modules(GRPC IMPORTED_TARGET grpc++)
find_program(PROTOC protoc)
find_program(GRPC_PLUGIN grpc_cpp_plugin)
if(GRPC_FOUND AND PROTOC AND GRPC_PLUGIN AND CMAKE_BUILD_TYPE STREQUAL "RelWithDebInfo")
    enable_language(CXX)
    set(made ${CMAKE_CURRENT_BINARY_DIR}/etcd)
    add_custom_command(OUTPUT ${made}.pb.cc ${made}.grpc.pb.cc DEPENDS etcd.proto
        COMMAND ${PROTOC} -I ${CMAKE_CURRENT_SOURCE_DIR} --cpp_out=${CMAKE_CURRENT_BINARY_DIR}
            --grpc_out=${CMAKE_CURRENT_BINARY_DIR} --plugin=protoc-gen-grpc=${GRPC_PLUGIN}
            etcd.proto)
    add_executable(etcd_load etcd_load.cc ${made}.pb.cc ${made}.grpc.pb.cc)
    set_target_properties(etcd_load PROPERTIES CXX_STANDARD 17)
    target_include_directories(etcd_load PRIVATE ${CMAKE_CURRENT_BINARY_DIR})
    target_link_libraries(etcd_load PRIVATE PkgConfig::GRPC protobuf)
endif()

# Preloaded into a node whose disk is to be slow: never into anything that is instrumented.
if(NOT PAYLEDGER_SANITIZE AND NOT PAYLEDGER_FUZZ)
    add_library(slow_disk MODULE slow_disk.c)
    target_link_libraries(slow_disk PRIVATE ${CMAKE_DL_LIBS})
endif()

add_test(NAME unit/bench/compare COMMAND /usr/bin/python3 -B -m unittest discover
         -s ${CMAKE_CURRENT_SOURCE_DIR}/tests)
set_tests_properties(unit/bench/compare PROPERTIES LABELS unit TIMEOUT 60)

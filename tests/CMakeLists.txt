# python_test(NAME TIMEOUT_S LABEL PYTEST-ARGUMENT…): pytest over files of tests/.
# Three suites run side by side, each on ports of its own (lib/cluster.py), the longest first. TIMEOUT_S is the limit for a
# suite that runs alone.
function(python_test name timeout_s label)
  add_test(NAME ${name} COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider ${ARGN}
           WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  math(EXPR shared_timeout_s "3 * ${timeout_s}")
  set_tests_properties(${name} PROPERTIES TIMEOUT ${shared_timeout_s} COST ${timeout_s} LABELS ${label}
    ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism;ASTERISM_BUILD=${CMAKE_BINARY_DIR};PYTHONDONTWRITEBYTECODE=1")
endfunction()

# quick_test(SERVICES NAME TIMEOUT_S LABEL PYTEST-ARGUMENT…): a suite of `./asterism test`, in a build with those services.
function(quick_test services name)
  foreach(service IN LISTS services)
    if(service IN_LIST lacking_services)
      return()
    endif()
  endforeach()
  python_test(${name} ${ARGN})
  set_property(TEST ${name} APPEND PROPERTY LABELS quick)
  list(JOIN lacking_services , lacking)
  set_property(TEST ${name} APPEND PROPERTY ENVIRONMENT ASTERISM_LACKING=${lacking} ASTERISM_FORBIDS_HOLDS=1)
endfunction()

# With the unit tests: for each service simulated runs, a real client and a kill. They need only
# cmake/debian-packages-test.txt and the target quick_tests.
quick_test("${all_services}" house 120 house tests/house --ignore tests/house/test_tidy.py
           --ignore tests/house/test_reference.py)
quick_test("${all_services}" house.reference 60 house tests/house/test_reference.py)
quick_test("${all_services}" released 200 fault tests/released)
quick_test(tables sim.services 300 sim tests/sim/test_services.py)
quick_test(tables conformance.statements 60 conformance tests/conformance/test_statements.py
           tests/conformance/test_types.py tests/conformance/test_cluster.py)
quick_test(tables fault.crashes 90 fault tests/fault/test_crashes.py)
quick_test(log log.clients 120 log tests/log/test_clients.py)
quick_test(log log.faults 120 log tests/log/test_faults.py)
quick_test(log log.registry 60 log tests/log/test_registry.py)
quick_test(queues queues.amqp 90 queues tests/queues/test_amqp.py tests/queues/test_local_queues.py
           tests/queues/test_openwire.py)
quick_test(keys keys.redis 90 keys tests/keys/test_redis.py)
quick_test(keys keys.zookeeper 120 keys tests/keys/test_zookeeper.py)
quick_test(databases databases.clients 90 databases tests/databases/test_databases.py)
quick_test(databases databases.faults 120 databases tests/databases/test_database_faults.py -m "not long")
quick_test(databases databases.steps 150 databases tests/databases/test_planned_steps.py tests/databases/test_passwords.py
           -m "not long")
quick_test(databases databases.damage 120 databases tests/databases/test_damage.py -m "not long")
quick_test(streams streams.views 120 streams tests/streams/test_views.py)
quick_test(streams streams.faults 120 streams tests/streams/test_stream_faults.py -m "not long")
quick_test(content content.clients 120 content tests/content --ignore tests/content/test_peers.py -m "not long")
quick_test(ledgers ledger.bitcoin 90 ledger tests/ledger/test_bitcoin.py tests/ledger/test_bitcoin_zmq.py
           tests/ledger/test_mining.py)
quick_test(ledgers ledger.faults 120 ledger tests/ledger/test_chain_faults.py tests/ledger/test_proof.py
           tests/ledger/test_fork.py tests/ledger/test_chain_options.py)
quick_test(files files.clients 120 files tests/filesystem/test_files.py)
quick_test(files files.faults 150 files tests/filesystem/test_file_faults.py tests/filesystem/test_flushes.py
           tests/filesystem/test_retried_calls.py)
quick_test(files files.new_disks 90 files tests/filesystem/test_new_disks.py)
quick_test(files files.s3 90 files tests/filesystem/test_s3.py -m "not long")
quick_test(jobs jobs.clients 300 jobs tests/jobs/test_jobs.py)
quick_test(jobs jobs.faults 300 jobs tests/jobs/test_job_faults.py)
quick_test(swarms swarms.torrents 180 swarms tests/swarms/test_torrents.py)
quick_test(applications applications.erlang 120 applications tests/applications/test_erlang.py -m "not long")
get_property(unit_tests GLOBAL PROPERTY unit_tests)
add_custom_target(quick_tests DEPENDS asterism ${unit_tests})

# `./asterism test --long` runs the suites that follow, most of which use several services.
if(lacking_services)
  return()
endif()
python_test(house.tidy 120 house tests/house/test_tidy.py)
add_test(NAME lint COMMAND ${CMAKE_SOURCE_DIR}/cmake/lint --build ${CMAKE_BINARY_DIR})
set_tests_properties(lint PROPERTIES TIMEOUT 1200 LABELS house SKIP_RETURN_CODE 77)
add_custom_target(lint COMMAND ${CMAKE_SOURCE_DIR}/cmake/lint --all --build ${CMAKE_BINARY_DIR} USES_TERMINAL)
python_test(sim 1500 sim tests/sim --ignore tests/sim/test_scale.py --ignore tests/sim/test_services.py
            --ignore tests/sim/test_stories.py)
python_test(sim.stories 200 sim tests/sim/test_stories.py)
python_test(sim.scale 300 sim tests/sim/test_scale.py -m "not long")
add_executable(example example/main.cc)
target_link_libraries(example PRIVATE asterism_cli)
target_compile_options(example PRIVATE ${unoptimised})
link_optimised_first(example)
python_test(example 120 house tests/example)
set_property(TEST example APPEND PROPERTY ENVIRONMENT "ASTERISM=$<TARGET_FILE:example>")
python_test(cli.up 900 cli tests/cli --ignore tests/cli/test_course.py)
python_test(cli.course 240 cli tests/cli/test_course.py)
# Without root both need the standard ports.
set_tests_properties(cli.up cli.course PROPERTIES RESOURCE_LOCK standard_ports)
python_test(machines.package 400 cli tests/machines/test_package_cluster.py)
python_test(machines.program 120 cli tests/machines/test_forwarded_ports.py tests/machines/test_without_package.py)
python_test(machines.serve 150 cli tests/machines/test_serve.py)
python_test(machines.rescue 150 cli tests/machines/test_rescued_machine.py)
python_test(machines.cores 150 cli tests/machines/test_machine_cores.py)
python_test(backup 500 backup tests/backup)
python_test(conformance 480 conformance tests/conformance --ignore tests/conformance/test_statements.py
            --ignore tests/conformance/test_types.py --ignore tests/conformance/test_cluster.py)
python_test(console 540 console tests/console)
python_test(log.assigned_groups 240 log tests/log/test_assigned_groups.py tests/log/test_assigned_rights.py
            tests/log/test_offsets_topic.py)
python_test(log.share_groups 240 log tests/log/test_share_groups.py)
python_test(log.members 180 log tests/log/test_members.py tests/log/test_login.py tests/log/test_damage.py)
python_test(log.admin 120 log tests/log/test_admin.py tests/log/test_verify.py)
python_test(log.compaction 180 log tests/log/test_compaction.py -m "not long")
python_test(log.transactions 240 log tests/log/test_transactions.py)
python_test(log.old_segments 240 log tests/log/test_old_segments.py)
python_test(log.resources 90 log tests/log/test_resources.py -m "not long")
python_test(queues.clients 200 queues tests/queues --ignore tests/queues/test_queue_faults.py
            --ignore tests/queues/test_amqp.py --ignore tests/queues/test_local_queues.py
            --ignore tests/queues/test_openwire.py --ignore tests/queues/test_transfers.py
            --ignore tests/queues/test_large_messages.py --ignore tests/queues/test_sns_http.py
            --ignore tests/queues/test_moving.py)
python_test(queues.moving 400 queues tests/queues/test_moving.py)
python_test(queues.sns_http 200 queues tests/queues/test_sns_http.py)
python_test(queues.large 150 queues tests/queues/test_large_messages.py)
set_tests_properties(queues.large PROPERTIES RUN_SERIAL ON)
python_test(queues.transfers 150 queues tests/queues/test_transfers.py)
python_test(queues.faults 200 queues tests/queues/test_queue_faults.py -m "not long" -k "not written_twice")
# A queue that fills slowly has its messages written once more.
python_test(queues.backlog 100 queues tests/queues/test_queue_faults.py -k written_twice)
set_tests_properties(queues.backlog PROPERTIES RUN_SERIAL ON)
python_test(keys.clients 300 keys tests/keys --ignore tests/keys/test_redis.py --ignore tests/keys/test_redis_faults.py
            --ignore tests/keys/test_zookeeper.py --ignore tests/keys/test_redis_cache.py
            --ignore tests/keys/test_keys_move.py --ignore tests/keys/test_redis_disk.py)
python_test(keys.move 400 keys tests/keys/test_keys_move.py)
python_test(keys.cache 300 keys tests/keys/test_redis_cache.py)
python_test(keys.disk 600 keys tests/keys/test_redis_disk.py -m "not long")
python_test(keys.faults 200 keys tests/keys/test_redis_faults.py -m "not long" -k "not hot_one")
# A shard is hot by its share of a processor.
python_test(keys.hot_shard 100 keys tests/keys/test_redis_faults.py -k hot_one)
set_tests_properties(keys.hot_shard PROPERTIES RUN_SERIAL ON)
python_test(databases.setup 240 databases tests/databases/test_database_setup.py tests/databases/test_server_package.py)
python_test(databases.instances 500 databases tests/databases/test_instances.py)
python_test(databases.frameworks 300 databases tests/databases/test_frameworks.py)
python_test(databases.transfer 400 databases tests/databases/test_database_transfer.py)
python_test(databases.following_import 400 databases tests/databases/test_following_import.py)
python_test(databases.following_move 400 databases tests/databases/test_following_move.py)
python_test(databases.other_instances 200 databases tests/databases/test_other_instances.py)
python_test(databases.more_faults 300 databases tests/databases/test_database_faults.py -m long)
python_test(databases.bulk 120 databases tests/databases/test_bulk_writes.py)
python_test(databases.disks 400 databases tests/databases/test_full_disks.py)
python_test(databases.history 240 databases tests/databases/test_backup_history.py)
python_test(databases.growth 240 databases tests/databases/test_database_growth.py)
python_test(databases.costs 90 databases tests/databases/test_write_costs.py)
python_test(databases.folders 300 databases tests/databases/test_kept_folders.py)
python_test(databases.replication 400 databases tests/databases/test_replication.py)
python_test(databases.subscriptions 300 databases tests/databases/test_subscriptions.py)
python_test(databases.shards 240 databases tests/databases/test_shards.py)
python_test(databases.shard_logins 90 databases tests/databases/test_shard_logins.py)
python_test(databases.shard_answers 120 databases tests/databases/test_shard_answers.py)
python_test(databases.shard_splits 500 databases tests/databases/test_shard_splits.py)
python_test(databases.shard_faults 700 databases tests/databases/test_shard_faults.py)
python_test(databases.roles 90 databases tests/databases/test_common_role.py)
python_test(databases.query 90 databases tests/databases/test_query_route.py)
python_test(databases.more_steps 400 databases tests/databases/test_planned_steps.py tests/databases/test_passwords.py -m long)
python_test(databases.more_damage 600 databases tests/databases/test_damage.py -m long)
python_test(streams.clients 120 streams tests/streams --ignore tests/streams/test_stream_faults.py
            --ignore tests/streams/test_random_sql.py --ignore tests/streams/test_views.py
            --ignore tests/streams/test_large_statements.py --ignore tests/streams/test_feeds.py
            --ignore tests/streams/test_one_computer.py --ignore tests/streams/test_formats.py
            --ignore tests/streams/test_analytic_sql.py --ignore tests/streams/test_tpch.py
            --ignore tests/streams/test_everyday_sql.py --ignore tests/streams/test_divided_queries.py
            --ignore tests/streams/test_definitions.py --ignore tests/streams/test_random_tables.py
            --ignore tests/streams/test_transactions.py --ignore tests/streams/test_transaction_faults.py
            --ignore tests/streams/test_changed_views.py --ignore tests/streams/test_spread_views.py
            --ignore tests/streams/test_registry_formats.py --ignore tests/streams/test_followed_shards.py
            --ignore tests/streams/test_parquet.py --ignore tests/streams/test_random_parquet.py
            --ignore tests/streams/test_parquet_setup.py --ignore tests/streams/test_iceberg.py
            --ignore tests/streams/test_windows.py --ignore tests/streams/test_nexmark.py)
python_test(streams.parquet 600 streams tests/streams/test_parquet.py tests/streams/test_parquet_setup.py)
python_test(streams.iceberg 600 streams tests/streams/test_iceberg.py)
python_test(streams.random_parquet 600 streams tests/streams/test_random_parquet.py)
python_test(streams.windows 240 streams tests/streams/test_windows.py tests/streams/test_nexmark.py)
python_test(streams.definitions 180 streams tests/streams/test_definitions.py)
python_test(streams.analytic 120 streams tests/streams/test_analytic_sql.py tests/streams/test_tpch.py)
python_test(streams.everyday 180 streams tests/streams/test_everyday_sql.py tests/streams/test_divided_queries.py)
python_test(streams.formats 180 streams tests/streams/test_formats.py tests/streams/test_registry_formats.py)
python_test(streams.feeds 150 streams tests/streams/test_feeds.py)
python_test(streams.transactions 180 streams tests/streams/test_transactions.py)
python_test(streams.transaction_faults 240 streams tests/streams/test_transaction_faults.py)
python_test(streams.followed_shards 400 streams tests/streams/test_followed_shards.py)
python_test(streams.changed_views 180 streams tests/streams/test_changed_views.py)
python_test(streams.spread_views 240 streams tests/streams/test_spread_views.py)
python_test(streams.one_computer 240 streams tests/streams/test_one_computer.py)
python_test(streams.large 90 streams tests/streams/test_large_statements.py)
python_test(streams.random 90 streams tests/streams/test_random_sql.py)
python_test(streams.random_tables 180 streams tests/streams/test_random_tables.py)
add_test(NAME long.streams CONFIGURATIONS long
         COMMAND /usr/bin/python3 -m pytest -q -s -p no:cacheprovider -m long tests/streams
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(long.streams PROPERTIES TIMEOUT 1800 LABELS long RESOURCE_LOCK cluster
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism")
python_test(content.peers 240 content tests/content/test_peers.py -m "not long")
add_test(NAME long.content CONFIGURATIONS long
         COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider -m long tests/content
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(long.content PROPERTIES TIMEOUT 1800 LABELS long RESOURCE_LOCK cluster
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism;ASTERISM_BUILD=${CMAKE_BINARY_DIR}")
python_test(ledger.clients 420 ledger tests/ledger/test_ethereum.py)
python_test(ledger.examples 300 ledger tests/ledger/test_examples.py)
python_test(ledger.mined 150 ledger tests/ledger/test_mined_chain.py)
python_test(files.webhdfs 120 files tests/filesystem/test_webhdfs.py)
python_test(files.s3_more 300 files tests/filesystem/test_s3.py -m long)
python_test(files.s3_logins 180 files tests/filesystem/test_s3_logins.py)
python_test(files.s3_faults 400 files tests/filesystem/test_s3_faults.py)
python_test(files.s3_flat 400 files tests/filesystem/test_s3_flat.py)
python_test(files.s3_policies 180 files tests/filesystem/test_s3_policies.py)
python_test(files.s3_encryption 240 files tests/filesystem/test_s3_encryption.py)
python_test(files.coding 600 files tests/filesystem/test_coding.py)
python_test(files.members 120 files tests/filesystem/test_file_members.py)
python_test(files.mount 120 files tests/filesystem/test_mount.py -k "not pjdfstest")
# Runs where ASTERISM_PJDFSTEST names pjdfstest's folder, with its program built there.
add_test(NAME extra.pjdfstest CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -s -p no:cacheprovider tests/filesystem/test_mount.py -k pjdfstest
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(extra.pjdfstest PROPERTIES TIMEOUT 3600 LABELS extra RESOURCE_LOCK cluster
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism" SKIP_REGULAR_EXPRESSION "[0-9] skipped")
python_test(jobs.inputs 300 jobs tests/jobs/test_job_inputs.py)
python_test(jobs.schedules 300 jobs tests/jobs/test_schedules.py)
# Runs where ASTERISM_HADOOP_STREAMING is a command that runs Hadoop Streaming on local files.
add_test(NAME extra.beside_hadoop CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider tests/jobs/test_beside_hadoop.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(extra.beside_hadoop PROPERTIES TIMEOUT 900 LABELS extra SKIP_REGULAR_EXPRESSION "[0-9] skipped")
python_test(swarms.foreign 120 swarms tests/swarms/test_foreign_torrents.py)
python_test(swarms.members 400 swarms tests/swarms/test_torrent_members.py)
python_test(swarms.clients 400 swarms tests/swarms/test_torrent_clients.py)
python_test(applications 300 applications tests/applications --ignore tests/applications/test_erlang.py -m "not long")
add_test(NAME long.applications CONFIGURATIONS long
         COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider -m long tests/applications
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(long.applications PROPERTIES TIMEOUT 1800 LABELS long RESOURCE_LOCK cluster
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism")
# Runs where ASTERISM_LUA_TESTS names the folder of Lua 5.4.4's own tests.
add_test(NAME extra.lua CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider tests/extra/test_lua_suite.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(extra.lua PROPERTIES TIMEOUT 300 LABELS extra RESOURCE_LOCK cluster
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism" SKIP_REGULAR_EXPRESSION "[0-9] skipped")
# Runs where ASTERISM_HELM names the program helm.
add_test(NAME extra.chart CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider tests/machines/test_chart.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(extra.chart PROPERTIES TIMEOUT 1800 LABELS extra RESOURCE_LOCK "cluster;bridge"
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism" SKIP_REGULAR_EXPRESSION "[0-9] skipped")
# Runs where ASTERISM_ERL names the `erl` of another release of OTP.
add_test(NAME extra.otp CONFIGURATIONS extra
         COMMAND sh -c "test -n \"$ASTERISM_ERL\" || exit 77; exec /usr/bin/python3 -m pytest -q -p no:cacheprovider tests/applications/test_erlang.py"
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(extra.otp PROPERTIES TIMEOUT 300 LABELS extra RESOURCE_LOCK cluster SKIP_RETURN_CODE 77
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism")
python_test(fault.faults 240 fault tests/fault/test_faults.py)
add_executable(check_history fault/check_history.cc)
target_link_libraries(check_history PRIVATE asterism_runtime)
python_test(fault.conditional 180 fault tests/fault/test_conditional.py)
python_test(fault.clocks 150 fault tests/fault/test_clocks.py)
python_test(fault.slow_links 90 fault tests/fault/test_slow_links.py)
python_test(fault.command 90 fault tests/fault/test_fault_command.py)
python_test(fault.restarts 120 fault tests/fault/test_restarts.py)
python_test(fault.damage 240 fault tests/fault/test_damage.py)
python_test(fault.losses 240 fault tests/fault/test_losses.py)
python_test(fault.lost_logs 400 fault tests/fault/test_lost_logs.py -m "not long")
python_test(fault.clearance 400 fault tests/fault/test_clearance.py)
python_test(fault.wrong_disks 240 fault tests/fault/test_wrong_disks.py)
python_test(fault.broken_changes 300 fault tests/fault/test_broken_changes.py -m "not long")
python_test(fault.full_disk 180 fault tests/fault/test_full_disk.py -m "not long")
python_test(fault.sick_nodes 300 fault -s tests/fault/test_sick_nodes.py)
# It times a takeover, and takes the addresses of the bridge.
set_tests_properties(fault.sick_nodes PROPERTIES RUN_SERIAL ON)
python_test(fault.growth 120 fault tests/fault/test_growth.py -m "not long")
python_test(fault.splits 180 fault tests/fault/test_splits.py -m "not long")
python_test(fault.long_reads 240 fault tests/fault/test_long_reads.py)
python_test(fault.large_requests 120 fault tests/fault/test_large_requests.py -m "not long")
python_test(fault.stalls 300 fault -s tests/fault/test_stalls.py)
# It fails on an election, which the load of other suites could cause.
set_tests_properties(fault.stalls PROPERTIES RUN_SERIAL ON)
python_test(fault.vanished 90 fault tests/fault/test_vanished_clients.py)
python_test(fault.overload 90 fault tests/fault/test_overload.py)
python_test(fault.addresses 240 fault tests/fault/test_addresses.py tests/fault/test_probes.py)
python_test(fault.rolling 120 fault tests/fault/test_rolling.py)
python_test(fault.members 240 fault tests/fault/test_members.py)
python_test(fault.replication_factor 120 fault tests/fault/test_replication_factor.py)
python_test(fault.datacenters 120 fault tests/fault/test_datacenters.py)
python_test(fault.stretched 900 fault tests/fault/test_stretched.py -k "not nearby and not home")
python_test(fault.distance 400 fault -s tests/fault/test_stretched.py -k "nearby or home")
python_test(fault.emergencies 600 fault tests/fault/test_emergencies.py)
python_test(fault.rescue 400 fault tests/fault/test_rescue.py)
python_test(fault.balance 360 fault tests/fault/test_balance.py)
# Its clients must keep one node busy for a third of a core, or their load does not count as one.
set_tests_properties(fault.balance PROPERTIES RUN_SERIAL ON)
# They give their bridge the same addresses (lib/namespaces.py).
set_tests_properties(fault.faults fault.conditional fault.slow_links fault.clearance swarms.clients
                     PROPERTIES RESOURCE_LOCK bridge)
# It compares latencies of some milliseconds.
set_tests_properties(fault.overload PROPERTIES RUN_SERIAL ON)
# Thirty processes, whose notice of a death it times.
python_test(machines.thirty 120 cli tests/machines/test_thirty_machines.py)
set_tests_properties(machines.thirty PROPERTIES RUN_SERIAL ON)

# The tests that follow measure, or need the whole machine: they hold the lock "cluster" and run one at a time.
# ./asterism test -C long -L long: ten minutes of faults, 50 crashes, a minute of overload, what idle nodes cost, what
# requests cost with many tables and shards, a minute of hostile bytes at every door (ASTERISM_EDGES_SECONDS), a million
# files (ASTERISM_FILES), the slow emergencies, 3,000 more seeds of the simulator and another search for each planted bug,
# a thousand simulated nodes.
# ./asterism test -C extra -L extra: cqlsh from PyPI, HDFS's clients, a newcomer's first hour on a new clone, the Debian
# package, everything on a new Debian 12; random statements beside Cassandra where ASTERISM_CASSANDRA names one that runs;
# blocks to and from btcd where ASTERISM_BTCD names its program; Hadoop's client and Spark where spark-submit is on the
# PATH (pip install pyspark).
add_test(NAME long.sim CONFIGURATIONS long
         COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider tests/sim/test_sim.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(long.sim PROPERTIES TIMEOUT 7200 LABELS long RESOURCE_LOCK cluster
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism;SIM_FIRST_SEED=100001;SIM_SEEDS=3000")
add_test(NAME long.scale CONFIGURATIONS long
         COMMAND /usr/bin/python3 -m pytest -q -s -p no:cacheprovider -m long tests/sim/test_scale.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(long.scale PROPERTIES TIMEOUT 3600 LABELS long RESOURCE_LOCK cluster
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism")
add_test(NAME long.emergencies CONFIGURATIONS long
         COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider -m long tests/fault
                 --ignore tests/fault/test_large_requests.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
add_test(NAME long.log CONFIGURATIONS long
         COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider -m long tests/log
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(long.emergencies long.log PROPERTIES TIMEOUT 1800 LABELS long RESOURCE_LOCK cluster
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism")
add_test(NAME long.idle CONFIGURATIONS long
         COMMAND /usr/bin/python3 -m pytest -q -s -p no:cacheprovider tests/load/test_idle.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(long.idle PROPERTIES TIMEOUT 300 LABELS long RESOURCE_LOCK cluster
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism")
add_test(NAME long.large_partition CONFIGURATIONS long
         COMMAND /usr/bin/python3 -m pytest -q -s -p no:cacheprovider tests/load/test_large_partition.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(long.large_partition PROPERTIES TIMEOUT 600 LABELS long RESOURCE_LOCK cluster
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism")
add_test(NAME long.large_buckets CONFIGURATIONS long
         COMMAND /usr/bin/python3 -m pytest -q -s -p no:cacheprovider tests/load/test_large_buckets.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(long.large_buckets PROPERTIES TIMEOUT 1800 LABELS long RESOURCE_LOCK cluster
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism;ASTERISM_BUILD=${CMAKE_BINARY_DIR}")
add_test(NAME long.edges CONFIGURATIONS long
         COMMAND /usr/bin/python3 -m pytest -q -s -p no:cacheprovider tests/load/test_edges.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(long.edges PROPERTIES TIMEOUT 900 LABELS long RESOURCE_LOCK cluster
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism")
add_test(NAME long.memory CONFIGURATIONS long
         COMMAND /usr/bin/python3 -m pytest -q -s -p no:cacheprovider tests/load/test_memory.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(long.memory PROPERTIES TIMEOUT 1800 LABELS long RESOURCE_LOCK cluster
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism")
add_test(NAME long.all_services CONFIGURATIONS long
         COMMAND /usr/bin/python3 -m pytest -q -s -p no:cacheprovider tests/load/test_all_services.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(long.all_services PROPERTIES TIMEOUT 1800 LABELS long RESOURCE_LOCK cluster
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism")
add_test(NAME long.soak CONFIGURATIONS long
         COMMAND /usr/bin/python3 -m pytest -q -s -p no:cacheprovider tests/load/test_soak.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(long.soak PROPERTIES TIMEOUT 9000 LABELS long RESOURCE_LOCK cluster
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism")
file(GLOB stalls_of_other_services fault/test_stalls_*.py)
add_test(NAME long.stalls CONFIGURATIONS long
         COMMAND /usr/bin/python3 -m pytest -q -s -p no:cacheprovider ${stalls_of_other_services}
                 tests/fault/test_large_requests.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(long.stalls PROPERTIES TIMEOUT 1800 LABELS long RUN_SERIAL ON
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism")
add_test(NAME long.deletions CONFIGURATIONS long
         COMMAND /usr/bin/python3 -m pytest -q -s -p no:cacheprovider tests/load/test_deletions.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(long.deletions PROPERTIES TIMEOUT 1800 LABELS long RUN_SERIAL ON
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism")
add_test(NAME long.large_sort CONFIGURATIONS long
         COMMAND /usr/bin/python3 -m pytest -q -s -p no:cacheprovider tests/load/test_large_sort.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(long.large_sort PROPERTIES TIMEOUT 1800 LABELS long RESOURCE_LOCK cluster
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism")
add_test(NAME long.large_statement CONFIGURATIONS long
         COMMAND /usr/bin/python3 -m pytest -q -s -p no:cacheprovider tests/load/test_large_statement.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(long.large_statement PROPERTIES TIMEOUT 2400 LABELS long RUN_SERIAL ON
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism")
add_test(NAME long.million_files CONFIGURATIONS long
         COMMAND /usr/bin/python3 -m pytest -q -s -p no:cacheprovider tests/load/test_million_files.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(long.million_files PROPERTIES TIMEOUT 3600 LABELS long RESOURCE_LOCK cluster
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism;ASTERISM_BUILD=${CMAKE_BINARY_DIR}")
add_test(NAME long.queues CONFIGURATIONS long
         COMMAND /usr/bin/python3 -m pytest -q -s -p no:cacheprovider -m long tests/queues
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(long.queues PROPERTIES TIMEOUT 3600 LABELS long RESOURCE_LOCK cluster
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism")
add_test(NAME long.keys CONFIGURATIONS long
         COMMAND /usr/bin/python3 -m pytest -q -s -p no:cacheprovider -m long tests/keys
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(long.keys PROPERTIES TIMEOUT 3600 LABELS long RESOURCE_LOCK cluster
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism")
add_test(NAME extra.cqlsh CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider tests/extra/test_cqlsh.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
add_test(NAME extra.mrjob CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider tests/extra/test_mrjob.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
add_test(NAME extra.hdfs_clients CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider tests/filesystem/test_hdfs_clients.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(extra.hdfs_clients PROPERTIES TIMEOUT 600 LABELS extra
                     ENVIRONMENT "ASTERISM_BUILD=${CMAKE_BINARY_DIR}")
add_test(NAME extra.spark CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider tests/filesystem/test_spark.py
                 tests/filesystem/test_hdfs_failover.py -k "not dfsadmin"
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
# Runs where ASTERISM_HADOOP_JARS names a folder with the jar hadoop-hdfs and its dependencies.
add_test(NAME extra.dfsadmin CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider tests/filesystem/test_spark.py -k dfsadmin
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(extra.spark extra.dfsadmin PROPERTIES TIMEOUT 900 LABELS extra RESOURCE_LOCK cluster
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism" SKIP_REGULAR_EXPRESSION "[0-9] skipped")
# Their first lines name the variables that they need.
add_test(NAME extra.s3_tests CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -s -p no:cacheprovider tests/extra/test_s3_tests.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
add_test(NAME extra.s3_newest CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider tests/extra/test_s3_newest.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
add_test(NAME extra.s3_mc CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider tests/extra/test_s3_mc.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
add_test(NAME extra.parquet_testing CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -s -p no:cacheprovider tests/extra/test_parquet_testing.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
add_test(NAME extra.iceberg_clients CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -s -p no:cacheprovider tests/extra/test_iceberg_clients.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
add_test(NAME extra.multitenant CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -s -p no:cacheprovider tests/extra/test_multitenant.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(extra.multitenant PROPERTIES TIMEOUT 1800 LABELS extra RESOURCE_LOCK cluster
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism" SKIP_REGULAR_EXPRESSION "[0-9] skipped")
set_tests_properties(extra.s3_tests extra.s3_newest extra.s3_mc extra.parquet_testing extra.iceberg_clients
                     PROPERTIES TIMEOUT 1800 LABELS extra RESOURCE_LOCK cluster
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism" SKIP_REGULAR_EXPRESSION "[0-9] skipped")
add_test(NAME extra.kafka_tools CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider tests/extra/test_kafka_tools.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(extra.kafka_tools PROPERTIES TIMEOUT 900 LABELS extra RESOURCE_LOCK cluster
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism;ASTERISM_BUILD=${CMAKE_BINARY_DIR}")
add_test(NAME extra.registry_clients CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider tests/extra/test_registry_clients.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(extra.registry_clients PROPERTIES TIMEOUT 900 LABELS extra RESOURCE_LOCK cluster
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism;ASTERISM_BUILD=${CMAKE_BINARY_DIR}")
add_test(NAME extra.kafka_streams CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider tests/extra/test_kafka_streams.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(extra.kafka_streams PROPERTIES TIMEOUT 900 LABELS extra RESOURCE_LOCK cluster
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism;ASTERISM_BUILD=${CMAKE_BINARY_DIR}")
add_test(NAME extra.share_consumers CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider tests/extra/test_share_consumers.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(extra.share_consumers PROPERTIES TIMEOUT 1500 LABELS extra RESOURCE_LOCK cluster
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism;ASTERISM_BUILD=${CMAKE_BINARY_DIR}")
add_test(NAME extra.spark_streaming CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider tests/extra/test_spark_streaming.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(extra.spark_streaming PROPERTIES TIMEOUT 1800 LABELS extra RESOURCE_LOCK cluster
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism;ASTERISM_BUILD=${CMAKE_BINARY_DIR}")
add_test(NAME extra.mirror_maker CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider tests/extra/test_mirror_maker.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(extra.mirror_maker PROPERTIES TIMEOUT 1800 LABELS extra RESOURCE_LOCK cluster
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism;ASTERISM_BUILD=${CMAKE_BINARY_DIR}")
add_test(NAME extra.btcd CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider tests/ledger/test_btcd.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(extra.btcd PROPERTIES TIMEOUT 300 LABELS extra RESOURCE_LOCK cluster
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism" SKIP_REGULAR_EXPRESSION "[0-9] skipped")
add_test(NAME extra.lnd CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider tests/ledger/test_lnd.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
add_test(NAME extra.ignition CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider tests/ledger/test_ignition.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(extra.lnd extra.ignition PROPERTIES TIMEOUT 900 LABELS extra RESOURCE_LOCK cluster
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism;ASTERISM_BUILD=${CMAKE_BINARY_DIR}"
                     SKIP_REGULAR_EXPRESSION "[0-9] skipped")
add_test(NAME extra.beside_cassandra CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider tests/extra/test_beside_cassandra.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(extra.beside_cassandra PROPERTIES TIMEOUT 1800 LABELS extra RESOURCE_LOCK cluster
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism" SKIP_REGULAR_EXPRESSION "[0-9] skipped")
add_test(NAME extra.from_cassandra CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider tests/extra/test_from_cassandra.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
# Runs where ASTERISM_ANVIL names Foundry's program `anvil`.
add_test(NAME extra.beside_anvil CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider tests/extra/test_beside_anvil.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(extra.from_cassandra extra.beside_anvil PROPERTIES TIMEOUT 900 LABELS extra RESOURCE_LOCK cluster
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism" SKIP_REGULAR_EXPRESSION "[0-9] skipped")
# They run where ASTERISM_GOCQL and ASTERISM_PYTHON_DRIVER name checkouts of the drivers.
add_test(NAME extra.gocql CONFIGURATIONS extra COMMAND /usr/bin/python3 tests/extra/drivers/suite.py gocql
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
add_test(NAME extra.python_driver CONFIGURATIONS extra COMMAND /usr/bin/python3 tests/extra/drivers/suite.py python
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
# Runs where ASTERISM_LIBRDKAFKA names a checkout of librdkafka in which its tests are built.
add_test(NAME extra.librdkafka CONFIGURATIONS extra COMMAND /usr/bin/python3 tests/extra/drivers/librdkafka.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
# Runs where ASTERISM_PIKA names a checkout of pika.
add_test(NAME extra.pika CONFIGURATIONS extra COMMAND /usr/bin/python3 tests/extra/drivers/pika_suite.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
# Runs where ASTERISM_RABBITMQ names the program rabbitmq-server.
add_test(NAME extra.rabbitmq CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider tests/extra/test_beside_rabbitmq.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(extra.rabbitmq PROPERTIES TIMEOUT 3600 LABELS extra RESOURCE_LOCK cluster
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism;ASTERISM_BUILD=${CMAKE_BINARY_DIR}")
# They run where ASTERISM_REDIS names the source of Redis 7.0, and ASTERISM_KAZOO a checkout of kazoo.
add_test(NAME extra.redis CONFIGURATIONS extra COMMAND /usr/bin/python3 tests/extra/drivers/redis_suite.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
add_test(NAME extra.kazoo CONFIGURATIONS extra COMMAND /usr/bin/python3 tests/extra/drivers/kazoo_suite.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
add_test(NAME extra.curator CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider tests/extra/test_curator.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
# Runs where ASTERISM_LOCALSTACK names a checkout of LocalStack.
add_test(NAME extra.localstack CONFIGURATIONS extra COMMAND /usr/bin/python3 tests/extra/drivers/suite.py localstack
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
add_test(NAME extra.jms CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider tests/extra/test_jms.py tests/extra/test_activemq.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
# Runs where ASTERISM_OLD_DATA names archives of folders that `asterism up` of earlier releases wrote.
add_test(NAME extra.old_tables CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -s -p no:cacheprovider tests/extra/test_old_tables.py
                 tests/extra/test_old_groups.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(extra.old_tables PROPERTIES TIMEOUT 900 LABELS extra RESOURCE_LOCK cluster
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism" SKIP_REGULAR_EXPRESSION "[0-9] skipped")
# Runs where ASTERISM_SQLLOGICTEST names the folder `test` of sqllogictest.
add_test(NAME extra.sqllogictest CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -s -p no:cacheprovider tests/extra/test_sqllogictest.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(extra.sqllogictest PROPERTIES TIMEOUT 3600 LABELS extra RESOURCE_LOCK cluster
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism" SKIP_REGULAR_EXPRESSION "[0-9] skipped")
# Runs where ASTERISM_POSTGRESQL_REGRESS names the folder src/test/regress of PostgreSQL, with regress.so built there.
add_test(NAME extra.postgresql_regress CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -s -p no:cacheprovider tests/extra/test_postgresql_regress.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(extra.postgresql_regress PROPERTIES TIMEOUT 2400 LABELS extra RESOURCE_LOCK cluster
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism" SKIP_REGULAR_EXPRESSION "[0-9] skipped")
# Runs where ASTERISM_KUBO names Kubo's program `ipfs`, as conda-forge has it.
add_test(NAME extra.kubo CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider tests/extra/test_kubo_command.py tests/extra/test_kubo_peers.py
                 tests/extra/test_kubo_moves.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
add_test(NAME extra.gateway_conformance CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -s -p no:cacheprovider tests/extra/test_gateway_conformance.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(extra.kubo extra.gateway_conformance PROPERTIES TIMEOUT 900 LABELS extra RESOURCE_LOCK cluster
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism" SKIP_REGULAR_EXPRESSION "[0-9] skipped")
add_test(NAME extra.mappers CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider tests/extra/test_mappers.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
add_test(NAME extra.caches CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider tests/extra/test_caches.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
add_test(NAME extra.postgresql_upgrade CONFIGURATIONS extra
         COMMAND sh -c "[ -n \"$ASTERISM_NEWER_POSTGRESQL\" ] || exit 77; exec \"$@\"" sh
                 /usr/bin/python3 -m pytest -q -p no:cacheprovider tests/extra/test_postgresql_upgrade.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
add_test(NAME extra.frameworks CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -s -p no:cacheprovider tests/extra/test_newest_frameworks.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
add_test(NAME extra.analysts_tools CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider tests/extra/test_analysts_tools.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
add_test(NAME extra.beside_flink CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider tests/extra/test_beside_flink.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(extra.gocql extra.python_driver extra.librdkafka extra.pika extra.localstack extra.jms
                     extra.redis extra.kazoo extra.curator extra.caches extra.postgresql_upgrade extra.frameworks
                     extra.mappers extra.analysts_tools extra.beside_flink
                     PROPERTIES TIMEOUT 3600 LABELS extra RESOURCE_LOCK cluster SKIP_RETURN_CODE 77
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism;ASTERISM_BUILD=${CMAKE_BINARY_DIR}")
# The systems of docs/start/systems.md, a suite for each.
file(GLOB whole_systems RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} systems/test_*.py)
foreach(file IN LISTS whole_systems)
  string(REGEX REPLACE "systems/test_(.*)\\.py" "extra.systems.\\1" name ${file})
  add_test(NAME ${name} CONFIGURATIONS extra COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider tests/${file}
           WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  set_tests_properties(${name} PROPERTIES TIMEOUT 3600 LABELS extra RESOURCE_LOCK cluster SKIP_REGULAR_EXPRESSION "[0-9] skipped"
    ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism;ASTERISM_BUILD=${CMAKE_BINARY_DIR};PYTHONDONTWRITEBYTECODE=1")
endforeach()
add_test(NAME extra.benchmarks CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider tests/extra/test_benchmarks.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(extra.benchmarks PROPERTIES TIMEOUT 1800 LABELS extra RUN_SERIAL ON
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism;PYTHONDONTWRITEBYTECODE=1")
add_test(NAME extra.site CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider tests/extra/test_site.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(extra.site PROPERTIES TIMEOUT 600 LABELS extra)
add_test(NAME extra.newcomer CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider tests/extra/test_newcomer.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(extra.newcomer PROPERTIES TIMEOUT 1800 LABELS extra RESOURCE_LOCK cluster
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism;ASTERISM_BUILD=${CMAKE_BINARY_DIR}")
add_test(NAME extra.package CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider tests/extra/test_package.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(extra.package PROPERTIES TIMEOUT 300 LABELS extra RESOURCE_LOCK cluster
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism;ASTERISM_BUILD=${CMAKE_BINARY_DIR}")
add_test(NAME extra.release CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider tests/extra/test_release.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(extra.release PROPERTIES TIMEOUT 1800 LABELS extra RESOURCE_LOCK cluster
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism")
# It builds the releases e5120cd7, b3e2d856 and 957a154 once, into ~/.cache.
add_test(NAME extra.upgrade CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -s -p no:cacheprovider tests/machines/test_upgrade.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
add_test(NAME extra.containerfile CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider tests/machines/test_containerfile.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
add_test(NAME extra.built_services CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -p no:cacheprovider tests/extra/test_built_services.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(extra.upgrade extra.containerfile extra.built_services
                     PROPERTIES TIMEOUT 7200 LABELS extra RESOURCE_LOCK cluster
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism;ASTERISM_BUILD=${CMAKE_BINARY_DIR}")
add_test(NAME extra.bare_debian CONFIGURATIONS extra
         COMMAND /usr/bin/python3 -m pytest -q -s -p no:cacheprovider tests/extra/test_bare_debian.py
         WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(extra.bare_debian PROPERTIES TIMEOUT 7200 LABELS extra RESOURCE_LOCK cluster)
set_tests_properties(extra.cqlsh extra.mrjob PROPERTIES TIMEOUT 300 LABELS extra RESOURCE_LOCK cluster
                     ENVIRONMENT "ASTERISM=${CMAKE_BINARY_DIR}/asterism;ASTERISM_BUILD=${CMAKE_BINARY_DIR}")

# The simulator: a library that other tests use too, the program shardbus-sim, and seeds as tests.

file(GLOB cases CONFIGURE_DEPENDS *_test.cpp)
file(GLOB sources CONFIGURE_DEPENDS *.cpp)
list(REMOVE_ITEM sources ${cases} ${CMAKE_CURRENT_SOURCE_DIR}/main.cpp)
add_library(shardbus_sim STATIC ${sources})
shardbus_unity(shardbus_sim)
target_include_directories(shardbus_sim PUBLIC ${PROJECT_SOURCE_DIR}/tests)
target_link_libraries(shardbus_sim PUBLIC shardbus_all_objects PRIVATE shardbus_flags)
shardbus_precompile(shardbus_sim optimised)
shardbus_link_first(shardbus_sim shardbus_sim)
shardbus_link_first(shardbus_sim shardbus_static)

add_executable(shardbus-sim main.cpp)
shardbus_compile_as_test(shardbus-sim)
set_target_properties(shardbus-sim PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
target_link_libraries(shardbus-sim PRIVATE shardbus_sim shardbus_flags CLI11::CLI11
                      nlohmann_json::nlohmann_json)

# Left to --full: the blocks of seeds and the policies (each mode is sampled below), minimising, the
# broken rules that take many seeds to show, the longer loads, and most failovers.
shardbus_test(sim cases PROGRAM unit_runtime SOURCES ${cases} LIBS shardbus_sim BUSY COST 60
              LONG Blocks/Seeds.* DurableSeeds.Hold* DurableWorkers.HoldThroughADeployment
                   PilotSeeds.* Beside/Policies.* LeaseMajority.TheLargerSide* Minimise.*
                   Faults.LeavingOneOut* Replay.The* */answer_unchecked */command_forged
                   */timer_lost */lower_term_repeated */lease_ignored */history_unchecked
                   */place_kept */limit_lowered */operation_renamed LoadTest.*Cordoned*
                   LoadTest.*OtherTypes* LoadTest.*Stalled* LoadTest.*Budget* LoadTest.AHotShard*
                   LoadTest.ANewCoordinator* LoadTest.WithoutLoad* Seeds/Failover.*
                   PilotTest.*Advice* PilotTest.*Pinned* PilotTest.*SixNodes* Copies.NewSeeds*)
shardbus_command_test(sim failover BUSY COMMAND unit_runtime
                      --gtest_filter=Seeds/Failover.*/?:Seeds/Failover.*/23:Seeds/Failover.*/190)

function(shardbus_seeds name)
  shardbus_command_test(sim ${name} BUSY COMMAND shardbus-sim --jobs 1 ${ARGN})
endfunction()
foreach(policy IN ITEMS static-quorum keep-oldest keep-oldest-alone down-all lease-majority)
  string(REPLACE - _ name ${policy})
  shardbus_seeds(${name} --downing ${policy} --seeds 3)
endforeach()
shardbus_seeds(plain --seeds 5)
shardbus_seeds(durable --durable --seeds 5)
foreach(mode IN ITEMS followers releases rollbacks subscriptions versions watches)
  shardbus_seeds(${mode} --${mode} --seeds 4)
endforeach()
shardbus_seeds(enqueue --enqueue --versions --seeds 3)
shardbus_seeds(sticky_workers --sticky-workers --worker-slots --seeds 5)
shardbus_seeds(quiescent --quiescent --seeds 8)
shardbus_seeds(refusals --refusals --seeds 5)
shardbus_seeds(slot_ids --slot-ids --splits --seeds 3)
shardbus_seeds(overload --overload --seeds 12)
shardbus_seeds(durable_overload --overload --versions --seeds 20)
shardbus_seeds(autopilot --autopilot --splits --watches --seeds 4)
shardbus_seeds(splits --splits --seeds 4)
shardbus_seeds(more_splits --splits --seed 5 --seeds 16 FULL)
shardbus_seeds(durable_splits --splits --durable --seeds 4)
shardbus_seeds(more_durable_splits --splits --durable --seed 5 --seeds 26 FULL)
# In this seed a node is admitted by both sides of a split brain, and brings the newer map along.
shardbus_seeds(splits_two_sides --splits --seed 1130 --seeds 1)
# In this one a node learns an owner from the other side, under a higher term than its own side's.
shardbus_seeds(splits_foreign_route --splits --durable --plain --seed 2987 --seeds 1)
# In this one a node rejoins, and its worker attaches to another.
shardbus_seeds(rejoin_without_worker --durable --seed 248850481601 --seeds 1)

# In these, a handler delays a merge while it asks the other shard, which has no worker.
shardbus_seeds(merge_with_unused_shard --splits --seed 612277975 --seeds 1)
shardbus_seeds(merge_without_host --splits --seed 612273907 --seeds 1)
# A merge also meets a handler that outlasts handoff_timeout, in a worker without `transfer`.
shardbus_seeds(merge_from_no_host --splits --seed 712270145 --seeds 1)

# In these an ask is queued for seconds while the node that it came through leaves.
shardbus_seeds(slow_ask_through_leaver --autopilot --splits --watches --seed 1228060089 --seeds 1)
shardbus_seeds(nested_ask_through_leaver --seed 261 --seeds 1)

# In this one an `$admit` for a shard's former owner reaches the next one, which is stopping too.
shardbus_seeds(admit_after_move --splits --seed 514235780190 --seeds 1)

# In this one a leaving node's last peer has gone on without it, under a lower term.
shardbus_seeds(leaver_meets_rival --splits --seed 514235780028 --seeds 1)

# In this one a minority under a higher term still hears a member of the majority that removed it.
shardbus_seeds(minority_hears_majority --seed 7712516133 --seeds 1)

# In this one a node joins the side that has just lost, and outlives it.
shardbus_seeds(heir_of_losers --downing lease-majority --seed 1056828623 --seeds 1)

# In this one a member has missed the admission of the only other survivor.
shardbus_seeds(survivor_unknown --durable --splits --seed 5184 --seeds 1)
# In this one that survivor is still joining.
shardbus_seeds(survivor_joining --sticky-workers --worker-slots --seed 870636986242 --seeds 1)

# In this one a node is removed during its stop, and its next owners have died.
shardbus_seeds(removed_while_stopping --seed 101371458 --seeds 1)

# In these a node has left, and its tells wait for a strict type's lease or for that of the store.
shardbus_seeds(left_without_majority --overload --seed 686875388 --seeds 1)
shardbus_seeds(left_without_lease --versions --seed 751459426 --seeds 1)

# In this one a new coordinator has not heard a leaver's declaration yet.
shardbus_seeds(leaver_unheard --downing lease-majority --seed 493227765 --seeds 1)

# In this one an owner dies between a client's FIN and FIN_ACK, while its calls are still unsent.
shardbus_seeds(rerouted_before_fin_ack --splits --seed 477826524 --seeds 1)

# In these an older worker changes nodes while the canary is away, which is no rollback.
shardbus_seeds(canary_behind_leave --versions --seed 14771555692 --seeds 1)
shardbus_seeds(canary_behind_spread --versions --seed 14771555834 --seeds 1)

# In this one the order that ends a drain is given while there is no coordinator.
shardbus_seeds(canary_at_drained_node --versions --seed 14771555609 --seeds 1)

# In this one an operator moves a shard whose handler awaits an ask behind a backlog.
shardbus_seeds(move_awaits_backlog --overload --seed 686875403 --seeds 1)

# In this one a removed node has tells for a shard whose lease another node keeps.
shardbus_seeds(leaver_without_lease --refusals --seed 82 --seeds 1)

# In this one it has tells for a shard that the others have split since.
shardbus_seeds(leaver_with_old_map --durable --splits --seed 897764698131 --seeds 1)

# In this one a call that fails by itself always comes just before one whose row is refused.
shardbus_seeds(refusal_behind_failure --refusals --seed 783067266 --seeds 1)

# In these a node is removed as failed during its stop. Its peer misses that, or is removed too.
shardbus_seeds(expelled_leaver --seed 876855644 --seeds 1)
shardbus_seeds(expelled_leavers --rollbacks --seed 896914148 --seeds 1)

# In these a move waits for a long series of asks into the moving shard.
shardbus_seeds(move_awaits_many_asks --seed 484019347 --seeds 1)
shardbus_seeds(worker_awaits_many_asks --downing lease-majority --seed 727078942 --seeds 1)

# In this one the moving shard's handler waits behind backlogs that themselves call that shard.
shardbus_seeds(move_awaits_its_callers --splits --seed 361947598 --seeds 1)

# In these the link to a leaving worker stalls for longer than handoff_timeout.
shardbus_seeds(worker_reads_late --downing lease-majority --seed 976943479 --seeds 1)
shardbus_seeds(basic_worker_reads_late --seed 982905064 --seeds 1)

# In this one every tenth message of a long backlog fails, and is redelivered.
shardbus_seeds(backlog_with_failures --enqueue --versions --seed 1049942493 --seeds 1)

# In this one a stored tell is delivered again while its first attempt is running, which then fails.
shardbus_seeds(repeat_of_a_failing_tell --enqueue --versions --seed 1049942472 --seeds 1)

# In this one a repeat is cancelled just after the deadline of the first attempt.
shardbus_seeds(cancel_after_a_deadline --enqueue --versions --seed 262374705333 --seeds 1)

# In this one an operator downs a healthy node through a coordinator that is cut off.
shardbus_seeds(down_in_a_minority --overload --seed 215959565143 --seeds 1)

# In this one a shard moves while a handler in a worker of 0.1.0 waits behind a backlog.
shardbus_seeds(move_from_an_old_worker --splits --seed 212011365948 --seeds 1)

# In this one a worker skips a tick, and the timer ends before the tick's next turn.
shardbus_seeds(skipped_tick --overload --seed 756149918627 --seeds 1)

# In this one a worker stops with a backlog, and its node owns all shards of that type.
shardbus_seeds(backlog_of_the_only_shard --versions --overload --seed 421827111519 --seeds 1)

# In this one a leaving node is removed as failed, while a client's fence waits behind a move.
shardbus_seeds(expelled_before_fin_ack --sticky-workers --worker-slots --seed 799346232398
               --seeds 1)

# In this one the receiver of such a backlog has too many operation ids to load.
shardbus_seeds(backlog_with_lookups --refusals --enqueue --versions --seed 485174598 --seeds 1)

# In this one a new owner's route for a watched entity still leads through a link that loses frames.
shardbus_seeds(watch_after_move --watches --seed 521295255 --seeds 1)

# In this one a new node gets a shard while the only newer worker changes nodes.
shardbus_seeds(canary_changes_nodes --refusals --enqueue --versions --seed 556717667 --seeds 1)

# In this one a worker still runs the handler of a discarded activation, under max_concurrency.
shardbus_seeds(discarded_handler_counts --refusals --seed 5550040 --seeds 1)

# In this one the last commit of a dropped activation is refused.
shardbus_seeds(drop_before_cancel --workers --watches --refusals --seed 648511184520 --seeds 1)

# In this one a backlog of stored tells drains through very small buffers.
shardbus_seeds(narrow_outbox_window --enqueue --seed 470404000 --seeds 1)

# In this one the only worker of the newer release is attached to a node on probation.
shardbus_seeds(canary_on_probation --overload --versions --seed 653573124 --seeds 1)

# In this one the coordinator's first connection to a joining node takes very long.
shardbus_seeds(slow_link_to_joiner --overload --seed 147217643699 --seeds 1)

# In this one a read is refused just after an overlapping one has failed, which restarts the entity.
shardbus_seeds(refusal_during_restart --versions --seed 893679293537 --seeds 1)

# In this one a drained worker's own tells wait until it has come to its next node.
shardbus_seeds(worker_before_fin_ack --splits --durable --seed 678771307 --seeds 1)

# In this one a node is removed as failed during its stop, with stored tells for a strict shard.
shardbus_seeds(expelled_with_strict_shard --enqueue --seed 325712603055 --seeds 1)

# In this one a node is removed as failed while it sends shards to another such node.
shardbus_seeds(expelled_while_sending --enqueue --seed 424726380 --seeds 1)

# In this one a call that passes max_concurrency to avoid a deadlock has a tell behind it.
shardbus_seeds(run_beyond_the_limit --versions --overload --seed 846810988267 --seeds 1)

# In this one a shard returns to a worker of protocol 1.0 that has not finished releasing it.
shardbus_seeds(return_during_release --seed 214140890836 --seeds 1)

# In this one a release is stored while a node joins, and that node cannot read it for a while.
shardbus_seeds(release_during_join --releases --seed 946689183907 --seeds 1)

# In this one the higher version attaches first, and its only worker is away for a while.
shardbus_seeds(higher_version_first --overload --versions --seed 513160694343 --seeds 1)

# In this one a worker that was taken back is never without a tell.
shardbus_seeds(taken_back_under_load --durable --sticky-workers --worker-slots
               --seed 98630392897 --seeds 1)

# In this one the workers are taken back while no node stays, and then one joins.
shardbus_seeds(taken_back_before_join --sticky-workers --overload --versions
               --seed 277551092748 --seeds 1)

# In this one their backlog has only asks from after the stop began.
shardbus_seeds(taken_back_for_late_asks --sticky-workers --overload --versions
               --seed 304345298111 --seeds 1)

# In this one a shard is stopped by force, and has an admitted call while it awaits its merge.
shardbus_seeds(forced_before_merge --autopilot --seed 502927978710 --seeds 1)

# In this one the store has two newer maps, in different families, and each is one change away.
shardbus_seeds(two_stored_maps --slot-ids --splits --seed 850478787787 --seeds 1)

# In this one a last node has closed its link to a newcomer, which then becomes a member.
shardbus_seeds(member_after_done --sticky-workers --worker-slots --seed 521035545632 --seeds 1)

# In this one a node restarts with its clock behind, while the only other survivor is cut off.
shardbus_seeds(lower_incarnation --refusals --enqueue --watches --seed 814671078478 --seeds 1)

# In this one the skip of an event arrives when the notice of a replay has failed at its revision.
shardbus_seeds(skip_after_replay --subscriptions --splits --rollbacks --seed 592042910986 --seeds 1)

# In these the whole cluster stops, and tells wait on one node while the workers are on another.
shardbus_seeds(workers_elsewhere --subscriptions --splits --rollbacks --seed 42988150167 --seeds 1)
shardbus_seeds(workers_elsewhere_slots --worker-slots --enqueue --versions
               --seed 144078212804 --seeds 1)
shardbus_seeds(workers_change_nodes --enqueue --versions --seed 113161610563 --seeds 1)

# In this one a handler on a leaving node asks a shard whose owner has just lost its worker.
shardbus_seeds(asks_stranded_shard --quiescent --seed 227909333653 --seeds 1)

# In these a failover loses a partition map during a split brain.
shardbus_seeds(lost_map --subscriptions --splits --rollbacks --seed 820307914079 --seeds 1)
shardbus_seeds(lost_map_followed --followers --splits --rollbacks --seed 204113210239 --seeds 1)

# In this one a split takes an entity out of the shard for whose lease its follower waits.
shardbus_seeds(followed_split --followers --splits --rollbacks --seed 412978446378 --seeds 1)

# In this one the last member's final digest is lost, while another leaver waits for it.
shardbus_seeds(final_digest_lost --rollbacks --seed 580759562973 --seeds 1)

# In this one a new coordinator has last heard of an exiting node before its stop began.
shardbus_seeds(exit_unheard --subscriptions --splits --rollbacks --seed 876593541337 --seeds 1)
# Here a source is erased before its first delivery, and later written again with a snapshot.
shardbus_seeds(erased_unbegun --subscriptions --splits --rollbacks --seed 844982962172 --seeds 1)
# Here a source is isolated and the database fails over before the first sweep has reached it.
shardbus_seeds(split_unswept --subscriptions --splits --rollbacks --seed 419918616205 --seeds 1)
# Here a dead node's link gives an ask back to a shard whose route has already left that node.
shardbus_seeds(returned_ask --subscriptions --splits --rollbacks --seed 104342276406 --seeds 1)
# Here the coordinator dies after admitting a joiner, of which the only other member has not heard.
shardbus_seeds(unseen_admission --followers --splits --rollbacks --seed 615628528046 --seeds 1)

# Each run draws other seeds, and prints them.
function(shardbus_new_seeds name)
  shardbus_command_test(sim ${name} FULL ALONE
                        COMMAND shardbus-sim --seed random --seeds 3000 ${ARGN})
endfunction()
shardbus_new_seeds(new_seeds)
shardbus_new_seeds(new_seeds_lease_majority --downing lease-majority)
shardbus_new_seeds(new_seeds_quiescent --quiescent)
shardbus_new_seeds(new_seeds_overload --overload)
shardbus_new_seeds(new_seeds_durable_overload --overload --versions)
shardbus_new_seeds(new_seeds_durable --durable)
shardbus_new_seeds(new_seeds_releases --releases)
shardbus_new_seeds(new_seeds_versions --versions)
shardbus_new_seeds(new_seeds_rollbacks --rollbacks)
shardbus_new_seeds(new_seeds_enqueue --enqueue)
shardbus_new_seeds(new_seeds_slot_ids --slot-ids --splits)
shardbus_new_seeds(new_seeds_refusals --refusals --enqueue --watches)
shardbus_new_seeds(new_seeds_enqueue_versions --enqueue --versions)
shardbus_new_seeds(new_seeds_worker_slots --worker-slots --enqueue --versions)
shardbus_new_seeds(new_seeds_sticky_workers --sticky-workers --worker-slots)
shardbus_new_seeds(new_seeds_watches --splits --watches)
shardbus_new_seeds(new_seeds_subscriptions --subscriptions --splits --rollbacks)
shardbus_new_seeds(new_seeds_followers --followers --splits --rollbacks)
shardbus_new_seeds(new_seeds_splits --splits)
shardbus_new_seeds(new_seeds_durable_splits --splits --durable)
shardbus_new_seeds(new_seeds_autopilot --autopilot)
shardbus_new_seeds(new_seeds_autopilot_watches --autopilot --splits --watches)

// The parts of one data plane. Each uses only those above it.
#pragma once

#include "base/model/standing.hpp"
#include "runtime/backends/local_backend.hpp"
#include "runtime/close/session_closer.hpp"
#include "runtime/data/front_door.hpp"
#include "runtime/data/hostless_tells.hpp"
#include "runtime/data/partition_commands.hpp"
#include "runtime/data/peer_door.hpp"
#include "runtime/data/queue_host.hpp"
#include "runtime/data/storage.hpp"
#include "runtime/data/view_backfill.hpp"
#include "runtime/data/work_survey.hpp"
#include "runtime/watch/watched_entities.hpp"

namespace shardbus::runtime {

struct DataParts {
  DataContext context;
  std::weak_ptr<NodeMessenger> node;
  Executor* executor = nullptr;
  Catalog catalog{context};
  Links links{context};
  Sessions sessions{context};
  AskTable asks{context, links, sessions};
  EntityRuntime entities{context, asks, node, executor != nullptr};
  ReleaseNeeds needs{context, catalog};
  ReleaseWaits waits{context, catalog, entities};
  WindDown wind_down{context, catalog, entities};
  LocalBackend local{context, entities, needs, waits, wind_down, executor};
  WorkProbes probes{context, links,
                    [this](const WorkProbe& probe) { return survey_work(*this, probe); }};
  RemoteBackend remote{context, catalog, sessions, entities, needs, waits, probes, wind_down};
  ShardTable shards{context, catalog, links};
  HeldQueues held{context, shards, asks};
  Regions regions{context, links, asks, shards, held, entities};
  PressureGauge gauge{context, links, shards, held, entities};
  RoutingParts routing{links, sessions, asks, shards, held, regions, gauge};
  Router router{context, routing};
  PartitionRoutes partition_routes{context, routing, router};
  PartitionOwner partition_owner{context, routing, entities, partition_routes, node};
  Topology topology{context, catalog,         routing,
                    router,  partition_owner, [this](NodeKey peer) { peers.close(peer); }};
  WatchedEntities watched{context, routing, router};
  WatchHub watchers{context, routing, router};
  FrontDoor front{context, catalog, routing, router, remote, watchers};
  DeliveryBarrier barrier{context, routing, router};
  SessionCloser session_closer{context, routing, barrier, watchers};
  TimedSessionClose older_sessions{context, sessions};
  PeerCloser peer_closer{context, links, topology};
  PeerDoor peers{context, routing, router, topology, peer_closer, probes};
  PartitionCommands partition_commands{
      context, {shards, router, partition_routes, partition_owner, remote.workers()}};
  QueueHost queues{context, catalog, links, router, entities};
  ReleaseKeeper release_keeper{context,
                               {catalog, entities, remote.workers(), front, links, router}};
  ViewBackfill backfill{context, {shards, entities.table, asks, router, release_keeper}};
  std::unique_ptr<Storage> storage{};  // null without a store
  HostlessTells hostless{*this};
  Time born{};
  Standing standing{};
  bool finishing_work = false;  // it leaves, and still has messages or input of its own
  bool left = false, abandoned = false;
};

}  // namespace shardbus::runtime

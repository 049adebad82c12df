// Connects the panels to the cluster and to each other.

import { Cluster } from "./cluster.js";
import { DeadLettersPanel } from "./dead_letters.js";
import { find } from "./dom.js";
import { EntitiesPanel } from "./entities.js";
import { FailuresPanel } from "./failures.js";
import { Header } from "./header.js";
import { HotKeysPanel } from "./hot_keys.js";
import { LatencyPanel } from "./latency.js";
import { LookupPanel } from "./lookup.js";
import { MembersPanel } from "./members.js";
import { MethodsPanel } from "./methods.js";
import { MovesPanel } from "./moves.js";
import { Poller } from "./poller.js";
import { ReleasesPanel } from "./releases.js";
import { ShardMapPanel } from "./shard_map.js";
import { SkewPanels } from "./skew.js";
import { StorePanel } from "./store.js";
import { SubscriptionsPanel } from "./subscriptions.js";
import { showSummary } from "./summary.js";
import { followTheme } from "./theme.js";
import { WorkersPanel } from "./workers.js";

// Replies that arrive within this time are drawn together.
const DRAW_DELAY_MS = 150;

let drawIsDue = false;
const poller = new Poller(() => {
  if (!drawIsDue) setTimeout(draw, DRAW_DELAY_MS);
  drawIsDue = true;
});
const cluster = new Cluster(poller);
const header = new Header();
const map = new ShardMapPanel(cluster);
const lookup = new LookupPanel(poller, cluster);
const showShard = map.open.bind(map);
const panels = [
  new SkewPanels(),
  new HotKeysPanel(lookup.open.bind(lookup), showShard),
  new LatencyPanel(),
  new WorkersPanel(),
  new ReleasesPanel(),
  new MethodsPanel(),
  new FailuresPanel(),
  new DeadLettersPanel(cluster.letters, lookup.open.bind(lookup)),
  new SubscriptionsPanel(poller, cluster, lookup.open.bind(lookup)),
  new MembersPanel(),
  new MovesPanel(showShard),
  new StorePanel(),
  lookup,
  new EntitiesPanel(lookup.open.bind(lookup)),
];

function draw() {
  drawIsDue = false;
  header.show(cluster, poller.paused);
  showSummary(cluster);
  for (const panel of panels) panel.show(cluster);
  map.show();
}

find("#pause").addEventListener("click", () => {
  poller.paused = !poller.paused;
  draw();
});
followTheme(draw);
draw();

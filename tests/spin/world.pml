/* Processes, their state, the links between them, and the record of what became of each call.
 * search.py defines the scenario's constants, and REMOVED_step as 0 or 1 for each step. */

#define CLIENT NODES
#define NOBODY 7
#define me _pid
#define my node[me]
#define BIT(n) (1 << (n))
#define PEERS ((BIT(NODES) - 1) & ~BIT(me))
#define UP(n) ((ended & BIT(n)) == 0)
#define WITHOUT(step) REMOVED_##step
#define WITH(step) (REMOVED_##step == 0)
#define WHEN(condition, actions) if :: (condition) -> actions :: else fi
/* Spin prints the expression of a failed assertion, which thus names the fault. */
#define CHECK(fault, condition) fault = ((condition) == 0); assert(!fault)
/* Hexadecimal digit g of OWNERS is the owner in generation g. That of LATER is the set of owners
 * from then on. */
#define OWNER_AT(g) ((OWNERS >> (4 * (g))) & 15)
#define FUTURE_OWNERS ((LATER >> (4 * published)) & 15)
#define LINK(from, to) wire[(from) * (NODES + 1) + (to)]

mtype = { CALL, REPLY, FENCE, FENCE_OK, STREAM, STREAM_ACK, TABLE, DEATH };
mtype = { DRAIN, FIN, FIN_ACK, DONE, GOODBYE };
mtype = { NONE, OWNER, SENDING, FORWARD };
mtype = { CLOSED, OPEN, EXITING, DRAINING, FINISHED, FENCING, REPLYING, ENDING };

typedef Message {
  mtype kind;
  byte from;
  byte origin;     /* the node that awaits the answer */
  byte number;     /* a call's place in its sender's order, or a fence's purpose */
  byte generation;
  bool forwarded
}

typedef NodeState {
  /* The route, by which this node sends calls to the shard. */
  byte entry;      /* the newest generation that it knows */
  byte via;
  bool used;
  bool fencing;
  bool proxies;
  /* The region, where calls arrive. */
  mtype region = NONE;
  byte owned;      /* the generation that it owns or forwards to */
  byte next = NOBODY;
  byte own_fence_via = NOBODY;
  byte bypass = NOBODY; /* replaces `next` when the own fence returns */
  /* Its own close. */
  mtype session = CLOSED;
  mtype phase = OPEN;
  bool stopping;
  bool removed;
  bool ask_open;
  byte round;      /* the round's open fences */
  byte round_via = NOBODY;
  /* Sets of peers. */
  byte fins, goodbyes, drained_by, fin_sent, written_off, gone
}

NodeState node[NODES + 1];
/* A send to a full channel fails the search, so these sizes hide nothing. */
chan wire[(NODES + 1) * (NODES + 1)] = [CAPACITY] of { Message };
chan route_buffer[NODES + 1] = [CALLS] of { Message };
chan region_buffer[NODES + 1] = [CAPACITY] of { Message };

bool begun;
byte published;       /* the generation in the coordinator's table */
byte ended;           /* the processes that have exited or crashed */
byte sent, last_handled;
byte handled;         /* a set of calls */
byte crashed_with;    /* the calls that were in the victim or on its links */
byte asker = NOBODY;  /* the node to which the shard owes the slow reply */
byte ask_path;        /* the nodes to which that ask was sent */

hidden Message msg;
hidden byte each, lost, repeated, reordered, ask_failed, stuck, outside_model;

inline transmit(to, what, whose, which, stamp, passed) {
  WHEN(what == CALL && which == ASK, ask_path = ask_path | BIT(to));
  if
  :: UP(to) ->
    assert(len(LINK(me, to)) < CAPACITY); LINK(me, to) ! what, me, whose, which, stamp, passed
  :: else -> WHEN(what == CALL && to == VICTIM, crashed_with = crashed_with | BIT(which))
  fi
}

#define send(to, what, whose, which, stamp) transmit(to, what, whose, which, stamp, false)
#define signal(to, what) \
  WHEN(UP(to), assert(len(LINK(me, to)) < CAPACITY); LINK(me, to) ! what(me, 0, 0, 0, false))

inline discard(queue) {
  do
  :: len(queue) > 0 ->
    queue ? msg;
    WHEN(msg.kind == CALL && me == VICTIM, crashed_with = crashed_with | BIT(msg.number))
  :: else -> break
  od
}

/* An exit loses what is still on the process's links, just as a crash does. */
inline end_process() {
  for (each : 0 .. NODES) { discard(LINK(me, each)); discard(LINK(each, me)) };
  discard(route_buffer[me]);
  discard(region_buffer[me]);
  ended = ended | BIT(me);
  printf("%d ends\n", me);
  WHEN(my.region == OWNER || my.region == SENDING && my.owned > published, asker = NOBODY);
  /* Clearing what nobody reads again keeps the search small. */
  my.region = NONE; my.entry = 0; my.via = 0; my.used = false; my.fencing = false;
  my.proxies = false; my.owned = 0; my.next = 0; my.own_fence_via = 0; my.bypass = 0;
  my.fins = 0; my.goodbyes = 0; my.drained_by = 0; my.fin_sent = 0;
  my.written_off = 0; my.gone = 0
}

inline show_message() {
  printf("%d -> %d: ", msg.from, me);
  printm(msg.kind);
  printf(" origin %d, number %d, generation %d\n", msg.origin, msg.number, msg.generation)
}

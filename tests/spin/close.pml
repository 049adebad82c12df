/* The acknowledged close of lib/wire/CLOSE.md, for one shard and one client. See README.md. */

#include "world.pml"
#include "routing.pml"

/* --- The leaving node --- */

#define BUFFERS (len(route_buffer[me]) + len(region_buffer[me]) > 0)
/* The coordinator decides this, because only it knows of moves that have yet to arrive. */
#define HANDED_OFF (my.stopping && ((FUTURE_OWNERS & BIT(me)) == 0) && my.region != SENDING)
/* A peer that has been removed may still have calls on its link, so it is awaited until DONE. */
#define AWAITED (PEERS & ~my.gone & ~my.written_off)
#define LEADS_THROUGH(n) \
  ((my.used && my.via == n) || (PASSES && my.next == n) || my.own_fence_via == n || \
   (my.bypass == n && WITH(BYPASS_COUNTS)))

inline begin_round() {
  WHEN(my.used && WITH(ROUTE_ROUND),
       my.round = BIT(ROUTE_ROUND_FENCE); my.round_via = my.via;
       send(my.via, FENCE, me, ROUTE_ROUND_FENCE, 0));
  WHEN((PASSES || my.own_fence_via != NOBODY) && WITH(REGION_ROUND),
       my.round = my.round | BIT(REGION_ROUND_FENCE); send(me, FENCE, me, REGION_ROUND_FENCE, 0))
}

inline tell_peers(whom, what) {
  for (each : 0 .. NODES - 1) { WHEN((whom) & BIT(each), signal(each, what)) }
}

inline answer_peers() {
  for (each : 0 .. NODES - 1) {
    WHEN(my.drained_by & ~my.fin_sent & BIT(each),
         bypass_leaver(each);
         WHEN(!LEADS_THROUGH(each) || WITHOUT(PEER_FENCES),
              my.fin_sent = my.fin_sent | BIT(each); signal(each, FIN)))
  }
}

/* GOODBYE returns on the leaver's connection, so it may overtake what is on this node's. */
inline acknowledge(n) {
  node[n].goodbyes = node[n].goodbyes | BIT(me);
  WHEN(WITHOUT(ASKS_OUTLIVE_DONE), fail_ask_through(n));
  forget(n)
}

inline receive() {
  show_message();
  if
  :: msg.kind == CALL && msg.from == CLIENT -> accept_call()
  :: msg.kind == CALL && msg.from != CLIENT || msg.kind == FENCE -> arrive()
  :: msg.kind == FENCE_OK -> fence_returned()
  :: msg.kind == STREAM -> become_owner()
  :: msg.kind == STREAM_ACK -> WHEN(my.region == SENDING, my.region = FORWARD)
  :: msg.kind == TABLE -> learn_owner()
  :: msg.kind == REPLY ->
    WHEN(my.ask_open, my.ask_open = false; ask_path = 0; signal(CLIENT, REPLY))
  :: msg.kind == FIN && msg.from == CLIENT -> WHEN(my.session == DRAINING, my.session = FINISHED)
  :: msg.kind == GOODBYE -> my.session = CLOSED
  :: msg.kind == DRAIN -> my.drained_by = my.drained_by | BIT(msg.from)
  :: msg.kind == FIN && msg.from != CLIENT -> my.fins = my.fins | BIT(msg.from)
  :: msg.kind == DONE -> acknowledge(msg.from)
  :: msg.kind == DEATH -> fail_ask_through(msg.origin); forget(msg.origin)
  fi
}

/* Everything that a node does without waiting, after each event. */
inline settle() {
  do
  :: len(LINK(me, me)) > 0 -> LINK(me, me) ? msg; receive()
  :: else ->
    answer_peers();
    if
    :: len(region_buffer[me]) > 0 && my.own_fence_via == NOBODY ->
      region_buffer[me] ? msg; LINK(me, me) ! msg
    :: len(route_buffer[me]) > 0 && ROUTE_OPEN ->
      route_buffer[me] ? msg; my.used = true; send(my.via, CALL, me, msg.number, 0)
    :: my.session == OPEN && my.stopping ->
      WHEN(WITH(CLIENT_DRAIN), signal(CLIENT, DRAIN));
      my.session = (WITH(CLIENT_FIN) -> DRAINING : FINISHED)
    :: my.session == FINISHED && (len(route_buffer[me]) == 0 || WITHOUT(EMPTY_BUFFERS)) ->
      begin_round(); my.session = FENCING
    :: my.session == FENCING && my.round == 0 -> signal(CLIENT, FIN_ACK); my.session = REPLYING
    :: my.session == REPLYING && (!my.ask_open || WITHOUT(DONE_LAST)) ->
      signal(CLIENT, DONE); my.session = (WITH(CLIENT_GOODBYE) -> ENDING : CLOSED)
    :: my.phase == EXITING && my.session == CLOSED && !my.ask_open ->
      WHEN(WITH(PEER_DRAIN), tell_peers(AWAITED, DRAIN)); my.phase = DRAINING
    :: my.phase == DRAINING && !BUFFERS && ((AWAITED & ~my.fins) == 0 || WITHOUT(PEER_FIN)) ->
      my.removed = true; WHEN(WITH(PEER_DONE), tell_peers(PEERS & ~my.gone, DONE));
      my.phase = ENDING
    :: else -> break
    fi
  od
}

#define MAY_EXIT (my.phase == ENDING && \
                  ((PEERS & ~my.goodbyes & ~my.gone & ~ended) == 0 || WITHOUT(PEER_GOODBYE)))
#define HEARS (UP(me) && !my.removed)
#define FROM(n) \
  :: d_step { n != me && n <= CLIENT && len(LINK(n, me)) > 0 -> \
              LINK(n, me) ? msg; LINK(me, me) ! msg }
#define NEWS_OF(n) \
  :: WITHOUT(AWAITING_REMOVED) && HEARS && (AWAITED & BIT(n)) && node[n].removed -> \
    my.written_off = my.written_off | BIT(n) \
  :: d_step { HEARS && (PEERS & BIT(n) & ended & ~my.gone) -> send(me, DEATH, n, 0, 0) }

active [NODES] proctype Node() provided (begun) {
  do
  :: atomic {
      if
      FROM(0) FROM(1) FROM(2) FROM(3) FROM(4)
      NEWS_OF(0) NEWS_OF(1) NEWS_OF(2) NEWS_OF(3)
      :: d_step { HEARS && ROUTES && my.entry < published -> send(me, TABLE, 0, 0, published) }
      :: d_step {
          HEARS && ROUTES && my.entry + 1 < published -> send(me, TABLE, 0, 0, my.entry + 1)
        }
      :: d_step { my.region == OWNER && published < MOVES && my.own_fence_via == NOBODY ->
          hand_off()
        }
      :: d_step { HEARS && published < MOVES && OWNER_AT(published + 1) == me &&
                  (my.gone & BIT(OWNER_AT(published))) ->
          send(me, STREAM, 0, 0, published + 1) /* REHOME */
        }
      :: d_step { my.region == OWNER && asker != NOBODY && (!GATED || last_handled == CALLS) ->
          send(asker, REPLY, 0, 0, 0); asker = NOBODY
        }
      :: d_step { me == TELLER && my.phase == OPEN && sent < CALLS ->
          sent++; route_buffer[me] ! CALL, me, me, sent, 0, false
        }
      :: UP(me) && (LEAVERS & BIT(me)) && !my.stopping -> my.stopping = true
      :: UP(me) && my.phase == OPEN && HANDED_OFF && (me != TELLER || sent == CALLS) ->
        my.phase = EXITING; my.removed = WITHOUT(MEMBERSHIP)
      :: UP(me) && !UP(CLIENT) && my.session != CLOSED -> my.session = CLOSED
      :: d_step { UP(me) && (MAY_EXIT || me == VICTIM) -> end_process() }
      fi;
      d_step { WHEN(UP(me), settle()); skip }
    }
  od
}

/* --- The client --- */

byte current = FIRST;  /* the node for new calls */
byte awaited = NOBODY; /* the node whose FIN_ACK is due */
byte asked = NOBODY;   /* the node that owes the reply */

inline session_ended(n) {
  WHEN(asked == n, asked = NOBODY; CHECK(ask_failed, VICTIM == n));
  WHEN(current == n, current = NOBODY);
  WHEN(awaited == n, awaited = NOBODY)
}

inline client_receives() {
  show_message();
  if
  :: msg.kind == DRAIN -> signal(msg.from, FIN); current = NOBODY; awaited = msg.from
  :: msg.kind == FIN_ACK -> WHEN(awaited == msg.from, awaited = NOBODY)
  :: msg.kind == REPLY -> CHECK(repeated, asked == msg.from); asked = NOBODY
  :: msg.kind == DONE -> signal(msg.from, GOODBYE); session_ended(msg.from)
  fi
}

#define MAY_CALL (UP(me) && sent < CALLS && TELLER == NOBODY && \
                  (awaited == NOBODY || WITHOUT(AWAITING_FIN_ACK)))
#define SESSION(n) \
  :: d_step { n < NODES && len(LINK(n, me)) > 0 -> LINK(n, me) ? msg; client_receives() } \
  :: d_step { UP(me) && !UP(n) && (current == n || awaited == n || asked == n) -> \
              session_ended(n) } \
  :: d_step { MAY_CALL && current == NOBODY && (ADDRESSES & BIT(n)) && UP(n) && \
              !node[n].stopping -> current = n; node[n].session = OPEN }

active proctype Client() provided (begun) {
  do
  SESSION(0) SESSION(1) SESSION(2) SESSION(3)
  :: d_step { MAY_CALL && current != NOBODY ->
      sent++; WHEN(sent == ASK, asked = current); send(current, CALL, 0, sent, 0)
    }
  :: d_step { UP(me) && me == VICTIM -> end_process(); skip }
  od
}

/* Sets the scene before any other step, and checks the outcome when no step is left. */
active proctype Referee() {
  d_step {
    for (each : 0 .. NODES - 1) { node[each].via = OWNER_AT(0) };
    node[OWNER_AT(0)].region = OWNER;
    WHEN(TELLER == NOBODY, node[FIRST].session = OPEN);
    begun = true
  };
  timeout;
  d_step {
    CHECK(stuck, (LEAVERS & ~ended) == 0 && published == MOVES && (sent == CALLS || !UP(CLIENT)));
    for (each : 1 .. sent) { CHECK(lost, (handled | crashed_with) & BIT(each)) };
    CHECK(stuck, asked == NOBODY || !UP(CLIENT))
  }
}

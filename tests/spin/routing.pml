/* Routes (PROTOCOL.md, section 9) and the handoff (NODES.md, section 12.4). */

#define ROUTE_FENCE 0
#define OWN_FENCE 1
#define ROUTE_ROUND_FENCE 2
#define REGION_ROUND_FENCE 3

#define PASSES (my.region == SENDING || my.region == FORWARD)
#define TAKES(n) (((my.fin_sent | my.gone) & BIT(n)) == 0)
#define ROUTE_OPEN (!my.fencing && TAKES(my.via))
/* A table changes nothing for any other node, so the search delivers it later. */
#define ROUTES (my.used || my.session == OPEN || my.session == DRAINING || me == TELLER || \
                len(route_buffer[me]) > 0 || (PASSES && (my.drained_by & BIT(my.next))))

inline accept_call() {
  WHEN(msg.number == ASK, my.ask_open = true);
  if
  :: SMART && my.region != NONE && !my.proxies -> send(me, CALL, me, msg.number, 0)
  :: else -> my.proxies = SMART; route_buffer[me] ! CALL, me, me, msg.number, 0, false
  fi
}

inline handle() {
  CHECK(repeated, (handled & BIT(msg.number)) == 0);
  CHECK(reordered, msg.number > last_handled);
  handled = handled | BIT(msg.number);
  last_handled = msg.number;
  WHEN(msg.number == ASK, asker = msg.origin)
}

/* Rules 5 to 7: a call or a fence reaches the region. */
inline arrive() {
  if
  :: msg.kind == FENCE && msg.number == OWN_FENCE && msg.origin == me ->
    send(me, FENCE_OK, me, OWN_FENCE, 0)
  :: else ->
    CHECK(outside_model, my.region != OWNER || my.own_fence_via == NOBODY || !msg.forwarded ||
                         msg.from == OWNER_AT(my.owned - 1));
    if
    :: my.region == OWNER && msg.kind == CALL && (my.own_fence_via == NOBODY || msg.forwarded) ->
      handle()
    :: my.region == OWNER && msg.kind == FENCE &&
       (msg.number <= OWN_FENCE || my.own_fence_via == NOBODY ||
        (len(region_buffer[me]) == 0 && WITHOUT(OWN_FENCE_FIRST))) ->
      send(msg.origin, FENCE_OK, msg.generation, msg.number, my.owned)
    :: PASSES && my.own_fence_via == NOBODY ->
      transmit(my.next, msg.kind, msg.origin, msg.number, msg.generation, true)
    :: my.region == NONE ->
      CHECK(lost, msg.kind == FENCE);
      send(msg.origin, FENCE_OK, msg.generation, msg.number, msg.generation)
    :: else -> assert(len(region_buffer[me]) < CAPACITY); region_buffer[me] ! msg
    fi
  fi
}

inline learn_owner() {
  my.entry = msg.generation;
  if
  :: !my.used || WITHOUT(ROUTE_CHANGE_FENCE) -> my.via = OWNER_AT(my.entry)
  :: else ->
    WHEN(my.fencing || my.via != OWNER_AT(my.entry),
         my.fencing = true; send(my.via, FENCE, me, ROUTE_FENCE, my.entry))
  fi
}

inline own_fence_returned() {
  my.own_fence_via = NOBODY;
  WHEN(my.bypass != NOBODY, my.next = my.bypass; my.bypass = NOBODY)
}

/* A route's fence is identified by its generation, which the answer carries in `origin`. */
inline fence_returned() {
  if
  :: msg.number == ROUTE_FENCE ->
    WHEN(my.fencing && msg.origin == my.entry,
         my.fencing = false; my.entry = msg.generation; my.via = OWNER_AT(my.entry))
  :: msg.number == OWN_FENCE -> own_fence_returned()
  :: else -> my.round = my.round & ~BIT(msg.number); WHEN(my.round == 0, my.round_via = NOBODY)
  fi
}

/* Rule 2. An unanswered ask moves with the shard. */
inline hand_off() {
  my.owned++;
  my.next = OWNER_AT(my.owned);
  my.region = SENDING;
  WHEN(asker != NOBODY, ask_path = ask_path | BIT(my.next));
  send(my.next, STREAM, 0, 0, my.owned)
}

inline open_own_fence() {
  my.own_fence_via = my.next;
  send(my.next, FENCE, me, OWN_FENCE, 0)
}

/* Rules 3 and 6. */
inline become_owner() {
  WHEN(PASSES && my.own_fence_via == NOBODY, open_own_fence());
  my.region = OWNER;
  my.next = NOBODY;
  my.bypass = NOBODY;
  my.owned = msg.generation;
  published = msg.generation;
  signal(msg.from, STREAM_ACK)
}

/* Rule 5. */
inline bypass_leaver(n) {
  WHEN(my.region == FORWARD && my.next == n && my.entry > my.owned && OWNER_AT(my.entry) != n &&
       OWNER_AT(my.entry) != me && TAKES(OWNER_AT(my.entry)),
       my.bypass = OWNER_AT(my.entry); my.owned = my.entry;
       WHEN(my.own_fence_via == NOBODY, open_own_fence()))
}

inline fail_ask_through(n) {
  WHEN(my.ask_open && (ask_path & BIT(n)),
       CHECK(ask_failed, n == VICTIM); my.ask_open = false; signal(CLIENT, REPLY))
}

/* The peer has left or died. */
inline forget(n) {
  my.gone = my.gone | BIT(n);
  my.fins = my.fins | BIT(n);
  my.fin_sent = my.fin_sent | BIT(n);
  my.drained_by = my.drained_by & ~BIT(n);
  WHEN(my.via == n, my.used = false; my.fencing = false; my.via = OWNER_AT(my.entry));
  WHEN(my.round_via == n, my.round = my.round & ~BIT(ROUTE_ROUND_FENCE));
  WHEN(my.own_fence_via == n, own_fence_returned());
  WHEN(PASSES && my.next == n, my.region = NONE)
}

hooks:
  steps:
    - {ask: add, payload: 1, value: 1}
    - {event: activated}
    - {ask: passivate}
    - {event: deactivated, reason: requested}
    - {ask: get, value: 0}
    - {event: activated}
    - {ask: $passivate, value: true}
    - {event: deactivated, reason: requested}

one_handler_at_a_time:
  steps:
    - {tell: sleep, payload: 100}
    - {tell: add, payload: 1, count: 20}
    - {tell: passivate}  # what is queued behind it goes to the next activation, in order
    - {tell: add, payload: 1, count: 7}
    - {ask: get, value: 7}

timers:
  types: [probe, ledger]
  steps:
    - {ask: timer, payload: {name: once, ms: 600000, periodic: false, amount: 100}}
    - {ask: timer, payload: {name: once, ms: 10, periodic: false, amount: 5}}
    - {ask: get, until: true, value: 5}
    - {ask: timer, payload: {name: tick, ms: 10, periodic: true, amount: 1}}
    - {ask: get, until: true, at_least: 8}
    - {ask: cancel_timer, payload: tick}
    - {ask: get, remember: true}
    - {ask: sleep, payload: 50}
    - {ask: get, value: $remembered}

reminders:
  types: [ledger, journal]
  steps:
    - {ask: reminder, payload: {name: tick, ms: 50, periodic: true, amount: 1}}
    - {event: activated}
    - {ask: passivate}
    - {event: activated}
    - {ask: get, until: true, at_least: 2}
    - {ask: cancel_reminder, payload: tick}
    - {ask: get, remember: true}
    - {ask: sleep, payload: 120}
    - {ask: get, value: $remembered}

entities_call_entities:
  types: [probe, journal]
  steps:
    - {ask: relay, payload: {id: callee, method: add, payload: 2}, value: {value: 2}}
    - {ask: send, payload: {id: callee, method: add, payload: 3}}
    - {ask: get, id: callee, until: true, value: 5}
    - {ask: relay, payload: {id: callee, method: missing}, value: {error: no_such_method}}
    - {ask: relay, payload: {type: echo, id: e, method: echo, payload: 9007199254740993},
       value: {value: 9007199254740993}}

call_cycles:
  steps:
    - {ask: relay, id: ring, payload: {id: ring, method: get}, value: {error: call_cycle}}
    - ask: relay
      id: ring
      payload: {id: ring2, method: relay, payload: {type: probe, id: ring, method: get, payload: 0}}
      value: {value: {error: call_cycle}}

rollback_and_erase:
  types: [ledger, journal]
  steps:
    - {ask: add, payload: 5, value: 5}
    - {ask: fail, payload: 100, error: handler_failed, text: failed on purpose}
    - {ask: refuse, error: invalid_argument}
    - {ask: add, payload: 1, value: 6}
    - {ask: erase}
    - {ask: get, value: 0}

revisions_of_states:
  types: [ledger]
  steps:
    - {ask: revision, value: 1}  # the activation hook's turn has saved the initial state
    - {ask: add, payload: 5, value: 5}
    - {ask: add, payload: 0, value: 5}
    - {ask: $passivate, value: true}
    - {ask: revision, value: 2}

revisions_of_events:
  types: [journal]
  steps:
    - {tell: add, payload: 0, count: 7}
    - {ask: fail, payload: 1, error: handler_failed}
    - {ask: revision, value: 7}
    - {ask: erase}
    - {ask: revision, value: 8}

recovery:
  types: [ledger, journal]
  steps:
    - {ask: fill, payload: 2500000}
    - {ask: add, payload: 9007199254740993, value: 9007199254740993}
    - {ask: $passivate, value: true}
    - {ask: digest, value: !digest 2500000}
    - {tell: add, payload: 2, count: 4}  # for the journal, a snapshot and one event after it
    - {ask: $passivate, value: true}
    - {ask: get, value: 9007199254741001}
    - {ask: digest, value: !digest 2500000}

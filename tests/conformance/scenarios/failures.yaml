graceful_stop:
  node: {}
  steps:
    - {do: host}
    - {do: connect}
    - {ask: add, payload: 9007199254740993, value: 9007199254740993}
    - {ask: fill, payload: 3000000}
    - {ask: add, id: !hex 00ff, payload: 1, value: 1}
    - {ask: sleep, payload: 200, background: running}
    - {event: sleeping}
    - {tell: add, payload: 1, count: 100}
    - {do: host, in: caller}
    - {do: stop}
    - {join: running, value: 200}
    - {event: deactivated, reason: moved}
    - {ask: get, value: 9007199254741093}
    - {ask: digest, value: !digest 3000000}
    - {ask: get, id: !hex 00ff, value: 1}

graceful_stop_with_large_states:
  full: true
  node: {}
  steps:
    - {do: host}
    - {do: connect}
    - {ask: fill, payload: 60000000}
    - {load: fill, id: e, payload: 5000, count: 2000, entities: 2000, in_flight: 100}
    - {ask: fill, type: ledger, payload: 30000000}
    - {do: host, in: caller}
    - {do: stop}
    - {ask: digest, value: !digest 60000000}
    - {ask: digest, id: e1999, value: !digest 5000}
    - {ask: digest, type: ledger, value: !digest 30000000}

worker_crash:
  node: {}
  steps:
    - {do: host}
    - {do: connect}
    - {ask: add, payload: 1, value: 1}
    - {ask: add, type: ledger, payload: 9007199254740993, operation: once, value: 9007199254740993}
    - {ask: fill, type: ledger, payload: 1000}
    - {ask: fill, type: journal, payload: 1000}
    - {tell: add, type: journal, payload: 9007199254740993, count: 6}
    - {ask: get, type: journal, value: 54043195528445958}
    - {ask: sleep, payload: 600000, background: lost}
    - {event: sleeping}
    - {kill: host}
    - {join: lost, error: unknown_outcome}
    - {ask: add, type: journal, payload: 1, retry: true, background: retried}
    - {do: host, in: caller}
    - {join: retried, value: 54043195528445959}
    - {ask: revision, type: journal, value: 8}
    - {ask: digest, type: journal, value: !digest 1000}
    - {ask: add, type: ledger, payload: 9007199254740993, operation: once, value: 9007199254740993}
    - {ask: get, type: ledger, value: 9007199254740993}
    - {ask: digest, type: ledger, value: !digest 1000}
    - {ask: get, value: 0}

broker_death:
  not_for_host: &member {cpp: a C++ host is a cluster member and does not reconnect to a new broker}
  node: {}
  types: [ledger]
  steps:
    - {do: host, addresses: [b, a]}
    - {do: connect, addresses: [b, a]}
    - {ask: add, payload: 1, value: 1}
    - {ask: sleep, id: lost, payload: 2000, background: lost}
    - {event: sleeping, id: lost}
    - {signal: SIGKILL}
    - {join: lost, error: unknown_outcome}
    - {ask: add, payload: 100, timeout_ms: 50, error: expired}
    - {ask: add, payload: 1, retry: true, background: retried}
    - {start: b}
    - {join: retried, value: 2}

broker_restart:
  not_for_host: *member
  full: true
  node: {}
  types: [journal]
  steps:
    - {do: host}
    - {do: connect}
    - {load: add, id: e, payload: 1, count: 1000, entities: 1, in_flight: 4, retry: true,
       background: adding}
    - {ask: get, id: e0, until: true, at_least: 1}
    - {signal: SIGTERM}
    - {start: a}
    - {ask: get, id: e0, retry: true}
    - {signal: SIGKILL}
    - {start: a}
    - {join: adding}
    - {ask: get, id: e0, retry: true, value: 1000}

keys:
  node: {keyed: true}
  steps:
    - {do: connect, client_key: stranger, server_key: node, error: not_authorised,
       text: $stranger_key}
    - {do: connect, client_key: admin, server_key: other_node, error: not_authorised}
    - {do: connect, error: not_authorised}
    - {do: connect, client_key: admin, server_key: node_secret, error: invalid_argument}
    - {do: host, client_key: reader, server_key: node, error: not_authorised,
       not_for_host: {cpp: a C++ host joins with the node key; tests/security covers wrong ones}}
    - {do: host, client_key: admin, server_key: node}
    - {do: connect, client_key: admin, server_key: folder}
    - {ask: add, payload: 1, value: 1}
    - {ask: relay, type: ledger, payload: {id: e, method: add, type: ledger, payload: 2},
       value: {value: 2}}
    - {do: connect, client: reader, client_key: reader, server_key: node}
    - {ask: add, client: reader, payload: 1, error: not_authorised}
    - {ask: get, client: reader, value: 1}

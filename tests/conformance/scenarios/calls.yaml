values:
  steps:
    - {ask: echo, value: null}
    - {ask: echo, payload: &all [true, false, null, -1, 1.5, "", "größer 🛒", !hex 00ff, !hex "",
                                 [], {}, {a: {b: [1, {c: null}]}}], value: *all}
    - {ask: echo, payload: {amount: 3}, value: {amount: 3}}
    - {ask: echo, type: echo, payload: *all, value: *all}
    - ask: echo  # decoders tend to drop a byte order mark, some only from long strings
      payload: &marked "\ufeffname,amount; name,amount; name,amount; name,amount; name,amount; name,amount;
        name,amount; name,amount; name,amount; name,amount; name,amount; name,amount; name,amount;
        name,amount; name,amount; name,amount; name,amount; name,amount; name,amount; name,amount;"
      value: *marked

large_integers:
  steps:
    - ask: echo
      payload: &integers [4294967295, 4294967296, -2147483649, 9007199254740991, 9007199254740992,
                          9007199254740993, -9007199254740993, 76543210987654323,
                          9223372036854775807, -9223372036854775808, 18446744073709551615]
      value: *integers
    - {ask: echo, type: echo, payload: {all: *integers}, value: {all: *integers}}
    - {ask: echo, payload: 18446744073709551615, value: 18446744073709551615}
    - {ask: add, type: counter, payload: {amount: 9007199254740993}, value: 9007199254740993}

ids:
  types: [probe, ledger]
  steps:
    - {ask: id, id: "", value: !hex ""}
    - {ask: id, id: "ü🛒", value: !hex c3bcf09f9b92}
    - {ask: id, id: !hex 00fffe80, value: !hex 00fffe80}
    - {ask: id, id: !bytes 256, value: !bytes 256}
    - {ask: id, id: !bytes 257, error: [invalid_argument, too_large]}
    # Text is its UTF-8, without normalisation; invalid UTF-8 is not replaced.
    - {ask: add, id: "\u00e9", payload: 1, value: 1}
    - {ask: add, id: !hex c3a9, payload: 1, value: 2}
    - {ask: add, id: "e\u0301", payload: 1, value: 1}
    - {ask: add, id: !hex ff, payload: 1, value: 1}
    - {ask: add, id: !hex fe, payload: 1, value: 1}

errors:
  steps:
    - {ask: missing, error: no_such_method}
    - {ask: constructor, error: no_such_method}
    - {ask: get, type: nobody_hosts_this, timeout_ms: 300,
       error: [no_such_type, timeout, expired]}
    - {ask: get, type: "", error: invalid_argument}
    - {ask: fail, payload: 2, error: handler_failed, text: failed on purpose}
    - {ask: refuse, error: invalid_argument, text: refused on purpose}
    - {tell: missing}
    - {ask: get, value: 2}

bad_addresses:
  steps:
    - {do: connect, client: x, addresses: ["tcp://127.0.0.1"], error: bad_address}
    - {do: connect, client: x, addresses: [b], timeout_ms: 200, error: unreachable}

timeout:
  steps:
    - {ask: get, value: 0}
    - {ask: sleep, payload: 1000, timeout_ms: 100, error: [timeout, expired]}
    - {ask: echo, payload: not the late reply, value: not the late reply}

cancellation:
  not_for_caller: {cpp: the C++ runner cannot cancel}
  steps:
    - {ask: sleep, payload: 1000, cancel_after_ms: 20, error: cancelled}
    - {ask: echo, id: other, payload: not the late reply, value: not the late reply}

large_payloads:
  steps:
    - {ask: echo, payload: !bytes 1044475, value: !bytes 1044475}  # the limit, with its header
    - {ask: echo, payload: !bytes 1044476, error: too_large}
    - {tell: echo, payload: !bytes 1044476, error: too_large}
    - {ask: inflate, payload: 1044475, value: !zeros 1044475}
    - {ask: inflate, payload: 1044476, error: handler_failed}
    - {load: echo, payload: !bytes 500000, count: 24, in_flight: 24, entities: 3}  # beyond credit

duplicate_operations:
  types: [probe, ledger]
  steps:
    - {ask: add, payload: 5, operation: first, value: 5}
    - {ask: add, payload: 1, value: 6}
    - {ask: add, payload: 5, operation: first, value: 5}
    - {ask: add, payload: 7, operation: first, error: operation_conflict}
    - {tell: add, payload: 10, operation: second, count: 3}
    - {ask: get, value: 16}

flush_and_close:
  steps:
    - {do: connect, client: x}
    - {tell: add, client: x, payload: 1, count: 50}
    - {do: flush, client: x}
    - {ask: get, value: 50}
    - {tell: add, client: x, payload: 1, count: 50}
    - {do: close, client: x}
    - {ask: get, value: 100}

clients_of_one_name:
  not_for_caller: {cpp: a C++ client has no name}
  steps:
    - {do: connect, client: x, name: kiosk-1}
    - {do: connect, client: z, name: kiosk-1}
    - {ask: add, client: x, payload: 1, value: 1}
    - {do: close, client: x}
    - {ask: add, client: z, payload: 1, value: 2}

trace_headers:
  steps:
    - {ask: trace, value: ["", ""]}
    - ask: trace
      traceparent: &parent 00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01
      tracestate: shop=1
      value: [*parent, shop=1]
    - {ask: relay, payload: {id: traced, method: trace}, traceparent: *parent, tracestate: shop=1,
       value: {value: [*parent, shop=1]}}
    - {ask: relay, payload: {id: traced, method: trace}, value: {value: ["", ""]}}

backpressure:
  node: {options: [--client-credit, "64"]}
  steps:
    - {do: host}
    - {do: connect}
    - {tell: sleep, payload: 200}
    - {tell: add, payload: 1, count: 150}
    - {ask: get, value: 150}
    # The worker's own asks must leave it credit for replies.
    - {load: relay, payload: {id: sink, method: add, payload: 1}, count: 100, in_flight: 100,
       entities: 100}
    - {ask: get, id: sink, value: 100}
    # A paused node fills the client's queue. Nothing that was accepted is lost.
    - {do: stop}
    - {signal: SIGSTOP}
    - {tell: add, type: counter, payload: {amount: 1}, count: 10000000, timeout_ms: 50,
       error: overloaded}
    - {do: flush, timeout_ms: 50, error: undelivered}
    - {signal: SIGCONT}
    - {do: flush}
    - {ask: get, type: counter, value: $accepted}

many_callers_of_one_worker:
  full: true
  types: [probe, ledger]
  steps:
    - {load: relay, payload: {id: hub, type: echo, method: echo}, count: 6000, in_flight: 3000,
       entities: 3000}
    - {load: relay, payload: {id: hub, method: add, payload: 1}, count: 100, in_flight: 100,
       entities: 100}
    - {ask: get, id: hub, value: 100}

slow_entity:
  full: true
  steps:
    - {tell: sleep, payload: 1000}
    - {tell: add, payload: 1, count: 2000}
    - {ask: get, timeout_ms: 300000, value: 2000}

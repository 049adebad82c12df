-- For wrk: adds 1 to one of 1,000 counters below the URL, and prints the figures as JSON.
local requests = {}

function init()
  for key = 1, 1000 do
    requests[key] = wrk.format("POST", wrk.path .. "/" .. key .. "/add",
                               {["Content-Type"] = "application/json"}, '{"amount":1}')
  end
end

function request()
  return requests[math.random(#requests)]
end

function done(summary, latency)
  local errors = 0
  for _, count in pairs(summary.errors) do errors = errors + count end
  print(string.format('{"asks": %d, "us": %d, "errors": %d, "p50_us": %d, "p99_us": %d}',
                      summary.requests, summary.duration, errors, latency:percentile(50),
                      latency:percentile(99)))
end

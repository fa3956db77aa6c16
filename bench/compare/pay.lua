-- For wrk -t1: one payment per POST /v1. The argument is a number that is new for each run.
local run, count = 0, 0

function init(arguments)
  run = tonumber(arguments[1])
end

function request()
  count = count + 1
  local debit = math.random(0, 9999)
  local credit = (debit + math.random(1, 9999)) % 10000
  return wrk.format("POST", "/v1", {["Content-Type"] = "application/json"}, string.format(
    '{"jsonrpc":"2.0","id":1,"method":"payment.create","params":{"id":' ..
    '"%08x-%04x-7000-8000-%012x","debit":"bench-%07d","credit":"bench-%07d","amount":"100"}}',
    math.floor(run / 65536), run % 65536, count, debit, credit))
end

function done(summary, latency)
  print(string.format('{"requests":%d,"us":%d,"p50":%d,"p99":%d}', summary.requests,
    summary.duration, latency:percentile(50), latency:percentile(99)))
end

-- The modules `process` and `erlang`, and terms.
local sys = ...
local raise, type, pcall, select, rawget, getmetatable = sys.raise, type, pcall, select, rawget, getmetatable
local tostring, pairs, ipairs, pack, unpack, ceil = tostring, pairs, ipairs, table.pack, table.unpack, math.ceil
local call_ms, shutdown_ms = 5000, 1000
local logged_bytes_max = 600 -- of an error, so that its line of the log has room for the traceback
-- A supervisor's pauses double from the first to the longest, and start anew for a child that has run for so long.
local first_pause_ms, longest_pause_ms, steady_ms = 100, 10000, 10000

local atom = sys.set_metatable({}, {__metatable = "atoms", __index = function(_, name) return sys.atom(name)[1] end})
local none, normal, EXIT, DOWN = atom["nil"], atom.normal, atom.EXIT, atom.DOWN
local CALL, SPAWN, GEN_CALL, GEN_CAST = atom["$call"], atom["$spawn"], atom["$gen_call"], atom["$gen_cast"]

local function list(...)
  local items = {...}
  for i = 1, select("#", ...) do
    if items[i] == nil then items[i] = none end
  end
  return items
end
local function tuple(...) return sys.set_metatable(list(...), sys.tuple_metatable) end
local function is_tuple(value) return getmetatable(value) == "tuple" end
local function or_nil(value)
  if value ~= none then return value end
end
local function spread(items, first)
  local values = {}
  for i = first, #items do values[i] = or_nil(items[i]) end
  return unpack(values, first, #items)
end

local function deadline(ms)
  if ms == nil then return nil end
  if type(ms) ~= "number" or not (ms >= 0 and ms < 2 ^ 40) then raise("a time must be 0 to 2^40 milliseconds") end
  return ms == 0 and 0 or sys.now() + ceil(ms) + 1
end

local function describe(problem)
  local is_data = type(problem) == "table" and not is_tuple(problem) and sys.metafield(problem, "__tostring") == nil
  local ok, text = pcall(is_data and sys.to_json or tostring, problem)
  if not ok then ok, text = pcall(tostring, problem) end
  return ok and text or "an error without a text"
end

-- Calls `body`. If that raises or exceeds a limit, writes the error into the log and returns it as text.
local function failure_of(body, ...)
  local ok, problem, traceback = sys.attempt(body, ...)
  if ok then return nil end
  -- Only a string has its place already.
  local place = type(problem) ~= "string" and traceback:match("^\n\t(.-:%d+: )") or ""
  problem = place .. describe(problem)
  sys.print(traceback == "" and problem or problem:sub(1, logged_bytes_max) .. "\nstack traceback:" .. traceback, true)
  return problem
end

local function run(body, ...) sys.exit(failure_of(body, ...) or normal) end

-- A process that an Erlang node has spawned is known there by the pid of its stand-in.
local known_as = sys.set_metatable({}, {__mode = "k"})

-- Set while a new version is loaded into the running application. `members` is the set of the main process and of all
-- processes that the load has started; `started` lists the latter, oldest first.
local loading

local function spawn(linked, label, body, ...)
  if type(body) ~= "function" then raise("a function is expected, not a " .. type(body)) end
  local load = loading
  local pid = sys.spawn(sys.coroutine(run, body, ...), linked, label)
  if load and load.members[sys.self()] then
    load.members[pid] = true
    table.insert(load.started, pid)
  end
  return pid
end

local process = {
  send = sys.send, link = sys.link, unlink = sys.unlink, monitor = sys.monitor,
  demonitor = sys.demonitor, register = sys.register, trap_exits = sys.trap_exits, reference = sys.reference,
}
function process.self()
  local pid = sys.self()
  return known_as[pid] or pid
end
function process.spawn(body, ...) return spawn(false, "", body, ...) end
function process.spawn_link(body, ...) return spawn(true, "", body, ...) end
function process.exit(reason) sys.exit(reason == nil and normal or reason) end
function process.kill(pid, reason) sys.signal_exit(pid, reason == nil and atom.kill or reason) end
function process.sleep(ms) sys.sleep(deadline(ms)) end
function process.now() return (select(2, sys.now())) end

function process.whereis(name)
  sys.perform("whereis", name)
  return sys.outcome()
end

function process.after(ms, to, message)
  return spawn(false, "timer", function(at)
    sys.sleep(at)
    sys.send(to, message)
  end, deadline(ms))
end

local function receive(matches, ms)
  if type(matches) ~= "function" then return (sys.receive(deadline(matches or ms))) end
  local at, message, number = deadline(ms), nil, 0
  while true do
    message, number = sys.receive(at, number)
    if not number then return nil end
    if matches(message) then
      sys.take(number)
      return message
    end
  end
end
process.receive = receive

local function await(reference, ms)
  local ok, value = sys.answer(reference, deadline(ms or call_ms))
  if not ok then raise("the call failed: " .. tostring(value)) end
  return value
end

function process.call(to, name, ...)
  local reply = await(sys.request(to, CALL, name, list(...)))
  if reply[1] ~= atom.ok then raise(tostring(reply[2])) end
  return or_nil(reply[2])
end
function process.cast(to, name, ...) sys.send(to, tuple(GEN_CAST, tuple(name, ...))) end

-- Servers.

local hooks = {init = true, upgrade = true, info = true, http = true}
local function exported(module, name)
  name = type(name) == "userdata" and tostring(name) or name
  local found = type(name) == "string" and not hooks[name] and rawget(module, name)
  if type(found) == "function" then return found end
  error("no function " .. describe(name) .. " is exported", 0)
end

-- A call has one result. Lua's `return nil, "why"` is an error.
local function only_result(result, why)
  if not result and why ~= nil then error(describe(why), 0) end
  return result
end
sys.only_result = only_result

local function apply(module, name, arguments, first) return only_result(exported(module, name)(spread(arguments, first))) end
local function apply_request(module, request)
  if is_tuple(request) then return apply(module, request[1], request, 2) end
  return apply(module, request, {}, 1)
end
local function serve_call(module, message) sys.reply(message[2], tuple(atom.ok, apply(module, message[3], message[4], 1))) end
local function serve_gen_call(module, message) sys.reply(message[2], apply_request(module, message[3])) end
local function serve_gen_cast(module, message) apply_request(module, message[2]) end
local function serve_spawn(module, message)
  spawn(false, describe(message[3]), function()
    local pid = sys.self()
    known_as[pid] = message[2]
    sys.link(message[2])
    sys.send(message[2], tuple(atom["$spawned"], pid))
    apply(module, message[3], message[4], 1)
  end)
end
local function serve_info(module, message)
  if module.info then module.info(message) end
end
local servers = {[CALL] = serve_call, [GEN_CALL] = serve_gen_call, [GEN_CAST] = serve_gen_cast, [SPAWN] = serve_spawn}

-- An error ends the request and not the server: any client can cause one.
local function serve_one(module, message)
  local label = is_tuple(message) and message[1]
  local problem = failure_of(servers[label] or serve_info, module, message)
  if problem and (label == CALL or label == GEN_CALL) then sys.reply(message[2], tuple(atom.error, problem)) end
end

-- Passes each message to `take`. One that is too large for Lua fails alone.
local function serve_all(take)
  local function serve_until_failure()
    while true do take((sys.next_request())) end
  end
  while true do sys.refuse(failure_of(serve_until_failure)) end
end

function process.serve(module)
  if module.init then module.init() end
  serve_all(function(message) serve_one(module, message) end)
end

-- Supervisors.

local function check_options(given, known, what)
  if type(given) ~= "table" then raise(what .. " must be a table") end
  for key, value in pairs(given) do
    local wanted = known[key]
    if not (type(wanted) == "table" and wanted[value] or wanted == type(value)) then
      raise(what .. " has an unknown option or value: " .. describe(key))
    end
  end
end

local function stop_child(pid)
  sys.unlink(pid)
  local reference = sys.monitor(pid)
  local function is_down(message) return is_tuple(message) and message[1] == DOWN and message[2] == reference end
  sys.signal_exit(pid, atom.shutdown)
  if receive(is_down, shutdown_ms) then return end
  sys.signal_exit(pid, atom.kill)
  receive(is_down)
end

local function start_child(child, supervisor)
  local started = sys.reference()
  local pid = spawn(true, child.name, function()
    sys.register(child.name)
    sys.send(supervisor, started)
    child.run()
  end)
  local function settled(message)
    if is_tuple(message) and message[1] == EXIT and message[2] == pid then error("the child " .. child.name .. " cannot start", 0) end
    return message == started
  end
  receive(settled)
  return pid
end

local function supervise(options, parent, started)
  sys.trap_exits(true)
  local children, pids, restarts = options.children, {}, {}
  local started_at, pauses, due = {}, {}, {} -- by child; `due`: when its pause ends
  local function start(index)
    pids[index], started_at[index], due[index] = start_child(children[index], sys.self()), sys.now(), nil
  end
  local function stop_from(first, last)
    for i = last, first, -1 do
      if pids[i] then stop_child(pids[i]) end
    end
  end
  local function give_up_if_too_often(index, now)
    restarts[#restarts + 1] = now
    while restarts[1] < now - 1000 * (options.seconds or 5) do table.remove(restarts, 1) end
    if #restarts <= (options.restarts or 3) then return end
    stop_from(1, #children)
    error("the supervisor gives up: " .. children[index].name .. " has exited too often", 0)
  end
  -- The first restart is at once.
  local function next_pause(index, now)
    local before = now - started_at[index] < steady_ms and pauses[index]
    pauses[index] = before and math.min(math.max(2 * before, first_pause_ms), longest_pause_ms) or 0
    return pauses[index]
  end
  local function restart(index, reason)
    local now, is_limited = sys.now(), options.restarts or options.seconds
    if is_limited then give_up_if_too_often(index, now) end
    local pause = is_limited and 0 or next_pause(index, now)
    if pause > 0 then sys.troubled("the process " .. children[index].name .. " is restarted: " .. describe(reason)) end
    local strategy = options.strategy or "one_for_one"
    local first, last = strategy == "one_for_all" and 1 or index, strategy == "one_for_one" and index or #children
    stop_from(first, last)
    for i = first, last do
      if i == index or (pids[i] or due[i]) and children[i].restart ~= "temporary" then due[i] = now + pause end
      pids[i] = false
    end
  end
  -- Returns when the next pause ends.
  local function start_due()
    local earliest
    for i = 1, #children do
      if due[i] and due[i] <= sys.now() then start(i) end
      if due[i] then earliest = math.min(due[i], earliest or due[i]) end
    end
    return earliest
  end
  local function take_exit(pid, reason)
    for i, child in ipairs(children) do
      if pids[i] == pid then
        pids[i] = false
        local expected = reason == normal or reason == atom.shutdown
        if child.restart ~= "temporary" and not (child.restart == "transient" and expected) then restart(i, reason) end
      end
    end
  end
  for i = 1, #children do start(i) end
  sys.send(parent, started)
  while true do
    local message = sys.receive((start_due()))
    if is_tuple(message) and message[1] == EXIT then
      if message[2] == parent then
        stop_from(1, #children)
        sys.exit(message[3])
      end
      take_exit(message[2], message[3])
    end
  end
end

-- The children of an earlier version keep running when `init` asks for them again. Returns the options for the other
-- children, and the supervisor of a child that was kept.
local function without_running_children(options, load)
  local missing, earlier = {}, nil
  for _, child in ipairs(options.children) do
    local parent = sys.parent_of(child.name)
    if parent and not load.members[parent] then earlier = parent else table.insert(missing, child) end
  end
  return {children = missing, strategy = options.strategy, restarts = options.restarts, seconds = options.seconds}, earlier
end

function process.supervise(options)
  check_options(options, {children = "table", restarts = "number", seconds = "number",
    strategy = {one_for_one = true, one_for_all = true, rest_for_one = true}}, "a supervisor")
  for _, child in ipairs(options.children or raise("a supervisor needs children")) do
    check_options(child, {name = "string", run = "function", restart = {permanent = true, transient = true, temporary = true}}, "a child")
    if not child.name or not child.run then raise("a child needs name and run") end
  end
  local load = loading
  if load and load.members[sys.self()] then
    local missing, earlier = without_running_children(options, load)
    if earlier and #missing.children == 0 then return earlier end
    if earlier then options = missing end
  end
  local started = sys.reference()
  local pid = spawn(true, "supervisor", supervise, options, sys.self(), started)
  local message = receive(function(each) return each == started or is_tuple(each) and each[1] == EXIT and each[2] == pid end)
  if message ~= started then raise("the supervisor cannot start: " .. describe(message[3])) end
  return pid
end

-- New versions.

function sys.is_loading() return loading ~= nil end

-- As pcall, with the error as text. After an error the processes that `body` has started are stopped.
function sys.try_loading(body)
  local load = {members = {[sys.self()] = true}, started = {}}
  loading = load
  local problem = failure_of(body)
  if problem then
    for _, pid in ipairs(load.started) do stop_child(pid) end
  end
  loading = nil
  return problem == nil, problem
end

-- Erlang nodes.

local erlang = {}
function erlang.call(to, request, ms) return await(sys.request(to, GEN_CALL, request), ms) end
function erlang.cast(to, request) sys.send(to, tuple(GEN_CAST, request)) end
function erlang.map(entries) return sys.set_metatable(entries or {}, sys.map_metatable) end

-- Erlang's "text" is a list of code points, which may be nested and mixed with binaries.
function erlang.text(value)
  if type(value) == "string" then return value end
  if type(value) ~= "table" or is_tuple(value) or #value == 0 and next(value) ~= nil then
    raise("a string or a list of characters is expected, not a " .. erlang.type(value))
  end
  local pieces = {}
  for i = 1, #value do pieces[i] = math.type(value[i]) == "integer" and utf8.char(value[i]) or erlang.text(value[i]) end
  return table.concat(pieces)
end

function erlang.ping(node)
  local ok, answer = sys.answer(sys.request(tuple("net_kernel", node), GEN_CALL, tuple(atom.is_auth, atom[app.node])), deadline(call_ms))
  return ok and answer == atom.yes
end

function erlang.rpc(node, module, name, ...)
  local result = erlang.call(tuple("rex", node), tuple(atom.call, atom[module], atom[name], list(...), atom.user))
  if is_tuple(result) and result[1] == atom.badrpc then raise("the rpc failed: " .. tostring(result[2])) end
  return result
end

local function spawn_there(options, node, module, name, ...)
  local leader = erlang.rpc(node, "erlang", "group_leader")
  local pid = await(sys.request_spawn(tuple(module, node), tuple(atom[name], list(...), leader, options)))
  if erlang.type(pid) ~= "pid" then raise("the spawn failed: " .. tostring(pid)) end
  return pid
end
function erlang.spawn(...) return spawn_there({}, ...) end
function erlang.spawn_link(...) return spawn_there({atom.link}, ...) end

function erlang.type(value)
  if type(value) == "userdata" then return (select(2, sys.show(value))) end
  return is_tuple(value) and "tuple" or type(value)
end

function print(...)
  local words = pack(...)
  for i = 1, words.n do words[i] = tostring(words[i]) end
  sys.print(table.concat(words, "\t", 1, words.n), false)
end

_G.process, _G.erlang, _G.atom, _G.tuple = process, erlang, atom, tuple
sys.serve_all, sys.failure_of, sys.spread = serve_all, failure_of, spread
sys.run, sys.spawn_as, sys.serve_one, sys.list, sys.check_options = run, spawn, serve_one, list, check_options

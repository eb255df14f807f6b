-- The modules that reach the cluster, and an application's main process and its HTTP requests.
local sys = ...
local raise, list, text, type, ipairs, tonumber = sys.raise, sys.list, sys.text, type, ipairs, tonumber
local none, UPGRADE, globals = atom["nil"], atom["$upgrade"], _G
local process, tuple, atom = process, tuple, atom
local backlog_bytes_max, backlog_waits_max = 4 << 20, 500
local loading_waits_max = 500
local first_log_poll_ms, last_log_poll_ms = 5, 100

local function perform(...)
  sys.perform(...)
  return sys.outcome()
end

state = {}
function state.get(key) return perform("state.get", text(key, "a key")) end
function state.put(key, value) perform("state.write", {[text(key, "a key")] = list(value)[1]}) end
function state.write(changes) perform("state.write", changes) end
function state.keys(prefix, after) return perform("state.keys", text(prefix or "", "a prefix"), after) end

-- The new value is written only if the stored one is still the one that `change` has seen.
function state.update(key, change)
  if type(change) ~= "function" then raise("state.update takes a key and a function") end
  while true do
    local stored = perform("state.recall", text(key, "a key"))
    local seen = stored[1]
    if seen == none then seen = nil end
    local value = sys.only_result(change(seen))
    if perform("state.swap", {[key] = list(value)[1]}, stored[2]) then return value end
  end
end

local integers = {tinyint = true, smallint = true, int = true, bigint = true, counter = true}
local not_finite = {NaN = 0 / 0, Infinity = math.huge, ["-Infinity"] = -math.huge}
local function cell(value, column)
  local kind = column[2]
  if value == none then return nil end
  if kind == "boolean" then return value == "true" or value == "True" end
  if kind == "float" or kind == "double" then return not_finite[value] or (tonumber(value) and tonumber(value) * 1.0) or value end
  return integers[kind] and tonumber(value) or value
end

db = {}
function db.query(statement, ...)
  local values, rows, page = list(...), {}, none
  repeat
    local result = perform("db.query", text(statement, "a statement"), values, page)
    for _, cells in ipairs(result[2]) do
      local row = {}
      for i, column in ipairs(result[1]) do row[column[1]] = cell(cells[i], column) end
      rows[#rows + 1] = row
    end
    page = result[3]
  until page == none
  return rows
end

log = {}
function log.append(topic, value, key)
  perform("log.append", text(topic, "a topic"), text(value, "a value"), key and text(key, "a key"))
end
function log.offsets(topic) return perform("log.offsets", text(topic, "a topic")) end

-- Calls `found` until it returns true, or for `ms`.
local function poll(found, ms)
  local deadline, pause = sys.now() + ms, first_log_poll_ms
  while not found() and sys.now() < deadline do
    process.sleep(math.max(math.min(pause, deadline - sys.now()), 1))
    pause = math.min(2 * pause, last_log_poll_ms)
  end
end

function log.read(topic, partition, offset, ms)
  local records
  poll(function()
    local result = perform("log.read", text(topic, "a topic"), sys.integer(partition), sys.integer(offset))
    records, offset = result[1], result[2]
    return #records > 0
  end, sys.integer(ms, 0))
  return records, offset
end

-- Each round reads one batch of each partition that has records, and then saves its offset.
function log.consume(topic, take)
  local prefix, offsets = "log/" .. text(topic, "a topic") .. "/", {}
  local function consume_round()
    local has_read = false
    for _, range in ipairs(log.offsets(topic)) do
      local key = prefix .. range.partition
      offsets[key] = math.max(offsets[key] or state.get(key) or 0, range.first)
      if offsets[key] > range.next then raise("the saved offset " .. key .. " is beyond the end of its partition") end
      if offsets[key] < range.next then
        local records, after = log.read(topic, range.partition, offsets[key])
        for _, record in ipairs(records) do take(record, range.partition) end
        if after > offsets[key] then state.put(key, after) end
        has_read, offsets[key] = has_read or after > offsets[key], after
      end
    end
    return has_read
  end
  while true do poll(consume_round, math.huge) end
end

files = {}
function files.read(path, offset, size)
  return perform("files.read", text(path, "a path"), sys.integer(offset, 0), size and sys.integer(size))
end
function files.write(path, content) perform("files.write", text(path, "a path"), text(content, "a file's content")) end
function files.remove(path) perform("files.remove", text(path, "a path")) end
function files.list(path)
  local entries, after = {}, ""
  repeat
    local page = perform("files.list", text(path, "a path"), after)
    table.move(page[1], 1, #page[1], #entries + 1, entries)
    after = page[2]
  until after == none
  return entries
end

-- Not a global variable, since applications of earlier releases may have one of this name.
local function make_keys()
  local keys = {}
  function keys.call(...) return perform("keys.call", 0, list(...)) end
  function keys.call_in(database, ...) return perform("keys.call", sys.integer(database), list(...)) end
  return keys
end

http = {}
function http.request(request)
  sys.check_options(request, {url = "string", method = "string", headers = "table", body = "string"}, "a request")
  local response = perform("http.request", request.method or (request.body and "POST" or "GET"), text(request.url, "a url"),
    request.headers or {}, request.body or "")
  -- The member is inherited, so that a handler can return this table as its own response.
  local inherited = {header_values = response.header_values}
  response.header_values = nil
  return sys.set_metatable(response, {__index = inherited})
end

json = {encode = sys.to_json}
function json.decode(source) return sys.from_json(text(source, "JSON")) end

-- The version that runs. Each has its own `require`, so old processes keep their modules.
local module

local function file_of(sources, name)
  local path = name:gsub("%.", "/")
  for _, file in ipairs{name .. ".lua", path .. ".lua", path .. "/init.lua"} do
    if sources[file] then return file end
  end
  raise("the application has no file " .. path .. ".lua")
end

local standard_modules = {string = true, table = true, math = true, utf8 = true, coroutine = true, json = true}

-- `access` becomes the metatable of the version's environment; its __newindex assigns global variables.
local function load_version(description, access)
  local sources, loaded, environment = description.files, {}, {}
  description.files, description.skips_init, description.hosts_objects = nil, nil, nil
  globals.app = description
  function environment.require(name)
    if loaded[name] ~= nil then return loaded[name] end
    if standard_modules[name] and not sources[name .. ".lua"] then return globals[name] end
    if name == "keys" and not sources["keys.lua"] and not sources["keys/init.lua"] then
      loaded.keys = make_keys()
      return loaded.keys
    end
    local file = file_of(sources, text(name, "a module's name"))
    local chunk, problem = sys.load(sources[file], "@" .. file, "t", environment)
    local result = (chunk or error(problem, 0))(name)
    loaded[name] = result == nil or result
    return loaded[name]
  end
  access.__index, access.__metatable = globals, "globals"
  sys.set_metatable(environment, access)
  local main = environment.require(description.main)
  if type(main) ~= "table" then error(description.main .. ".lua must return a table of functions", 0) end
  return main
end

local node_headers = {["content-length"] = true, ["transfer-encoding"] = true, connection = true, host = true}
local response_fields = {status = "number", headers = "table", body = "string"}

-- Nothing if the response is valid. services/applications/fronts.cc would refuse it too, but knows no file and line.
local function fault_of(response)
  for name, value in pairs(response) do
    if not response_fields[name] then return "has the unknown field " .. tostring(name) end
    if type(value) ~= response_fields[name] then return "has a " .. type(value) .. " as its " .. name end
  end
  local status = math.tointeger(response.status or 200)
  if not status or status < 200 or status > 599 then return "has a status that is no integer from 200 to 599" end
  for name, value in pairs(response.headers or {}) do
    if type(name) ~= "string" or not name:find("^[%w_-]+$") then return "has a header with an invalid name" end
    if node_headers[name:lower()] then return "has the header " .. name .. ", which the node sets" end
    if type(value) ~= "string" then return "has a " .. type(value) .. " as its header " .. name .. ", which must be a string" end
  end
end

-- Calls the handler, and returns its response as services/applications/fronts.cc takes it.
function sys.response_of(handler, ...)
  if not handler then return {404, {}, "the application has no function http\n"} end
  local response = sys.only_result(handler(...))
  if type(response) ~= "table" then response = {body = response} end
  local fault = fault_of(response)
  if fault then
    local place = sys.definition(handler)
    error(place .. "the response " .. fault .. "\nstack traceback:\n\t" .. place .. "in function 'http'", 0)
  end
  -- Many large responses at once are no flood: they wait for those on their way to other nodes.
  for _ = 1, backlog_waits_max do
    if sys.backlog() < backlog_bytes_max then break end
    process.sleep(10)
  end
  return {math.tointeger(response.status or 200), response.headers or {}, response.body or ""}
end

local function serve_request()
  local call = sys.receive()
  -- The running version must not change the state that the new one has just read.
  for _ = 1, loading_waits_max do
    if not sys.is_loading() then break end
    process.sleep(10)
  end
  sys.reply(call[2], tuple(atom.ok, sys.response_of(module.http, call[4][1])))
end

-- Takes the calls of services/applications/fronts.h.
local function accept_requests(parent, started)
  sys.register("http")
  sys.send(parent, started)
  local function accept() sys.spawn_request(sys.coroutine(sys.run, serve_request)) end
  while true do sys.failure_of(accept) end
end

-- Of an application with objects, the instance only checks that each version loads, and announces the port.
local function start(description)
  local hosts_objects = description.hosts_objects
  if description.objects then sys.prepare_for_objects() end
  module = load_version(description, {__newindex = globals})
  if hosts_objects then sys.host_objects(module) end
  if description.objects then return end
  if module.init then module.init() end
  if not description.port then return end
  local started = sys.reference()
  sys.spawn_as(true, "", accept_requests, sys.self(), started)
  process.receive(function(message) return message == started end)
end

-- Replaces the running version, or returns false and the error. Then the running version stays, and the global variables
-- that the new one has set are restored.
local function upgrade(description)
  local running, assignments, access = globals.app, {}, {}
  function access.__newindex(_, name, value)
    assignments[name] = assignments[name] or {before = globals[name]}
    assignments[name].after = value
    globals[name] = value
  end
  local ok, problem = sys.try_loading(function()
    local skips_init = description.skips_init -- a planted bug: services/applications/defects.h
    local loaded = load_version(description, access)
    local hook = loaded.upgrade or not skips_init and loaded.init
    if hook and not description.objects then hook() end
    module = loaded
  end)
  access.__newindex = globals
  if ok then return true end
  for name, assignment in pairs(assignments) do
    -- Another value is from a process of the running version.
    if globals[name] == assignment.after then globals[name] = assignment.before end
  end
  globals.app = running
  return false, problem
end

local function main()
  local first = sys.describe()
  local version, rejected = first.version, nil
  start(first)
  sys.ready(version)
  local function take_version()
    local description = sys.describe()
    local number = description.version
    if number == version or number == rejected then return end
    local ok, problem = upgrade(description)
    if ok then
      version, rejected = number, nil
      sys.ready(number)
    else
      rejected = number
      sys.reject(number, problem)
    end
  end
  sys.serve_all(function(message)
    if message == UPGRADE then take_version() else sys.serve_one(module, message) end
  end)
end

sys.entry = main
function sys.main() sys.run(sys.entry) end

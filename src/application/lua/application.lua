-- The modules that reach the cluster, and an application's main process and its HTTP requests.
local sys = ...
local raise, list, type, ipairs, tonumber = sys.raise, sys.list, type, ipairs, tonumber
local none, UPGRADE, globals = atom["nil"], atom["$upgrade"], _G
local process, tuple, atom = process, tuple, atom
local backlog_bytes_max, backlog_waits_max = 4 << 20, 500
local loading_waits_max = 500

local function perform(...)
  sys.perform(...)
  return sys.outcome()
end

local function text(value, what)
  if type(value) ~= "string" then raise(what .. " must be a string, not a " .. type(value)) end
  return value
end

state = {}
function state.get(key) return perform("state.get", text(key, "a key")) end
function state.put(key, value) perform("state.write", {[text(key, "a key")] = list(value)[1]}) end
function state.write(changes) perform("state.write", changes) end
function state.keys(prefix, after) return perform("state.keys", text(prefix or "", "a prefix"), after) end

local numbers = {tinyint = true, smallint = true, int = true, bigint = true, counter = true, float = true, double = true}
local function cell(value, column)
  if value == none then return nil end
  if column[2] == "boolean" then return value == "true" or value == "True" end
  return numbers[column[2]] and tonumber(value) or value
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
function log.read(topic, partition, offset)
  local result = perform("log.read", text(topic, "a topic"), sys.integer(partition), sys.integer(offset))
  return result[1], result[2]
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

http = {}
function http.request(request)
  sys.check_options(request, {url = "string", method = "string", headers = "table", body = "string"}, "a request")
  return perform("http.request", request.method or (request.body and "POST" or "GET"), text(request.url, "a url"),
    request.headers or {}, request.body or "")
end

json = {encode = sys.to_json}
function json.decode(source) return sys.from_json(text(source, "JSON")) end

-- The version that runs. Each has its own `require`, so old processes keep their modules.
local module

-- `access` becomes the metatable of the version's environment; its __newindex assigns global variables.
local function load_version(description, access)
  local sources, loaded, environment = description.files, {}, {}
  description.files, description.skips_init = nil, nil
  globals.app = description
  function environment.require(name)
    if loaded[name] ~= nil then return loaded[name] end
    local file = text(name, "a module's name") .. ".lua"
    local source = sources[file] or raise("the application has no file " .. file)
    local chunk, problem = sys.load(source, "@" .. file, "t", environment)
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

local function respond(request)
  -- The running version must not change the state that the new one has just read.
  for _ = 1, loading_waits_max do
    if not sys.is_loading() then break end
    process.sleep(10)
  end
  if not module.http then return {404, {}, "the application has no function http\n"} end
  local response = module.http(request)
  if type(response) ~= "table" then response = {body = response} end
  sys.check_options(response, {status = "number", headers = "table", body = "string"}, "a response")
  -- Many large responses at once are no flood: they wait for those on their way to other nodes.
  for _ = 1, backlog_waits_max do
    if sys.backlog() < backlog_bytes_max then break end
    process.sleep(10)
  end
  return {response.status or 200, response.headers or {}, response.body or ""}
end

local function serve_request(call)
  local ok, problem = pcall(function() sys.reply(call[2], tuple(atom.ok, respond(call[4][1]))) end)
  if ok then return end
  sys.reply(call[2], tuple(atom.error, "the request failed: see asterism app logs " .. app.name))
  error(problem, 0)
end

-- Takes the calls of application/fronts.h.
local function accept_requests(parent, started)
  sys.register("http")
  sys.send(parent, started)
  while true do
    local call = sys.receive()
    if getmetatable(call) == "tuple" and call[1] == atom["$call"] then sys.spawn_as(false, "request", serve_request, call) end
  end
end

local function start(description)
  module = load_version(description, {__newindex = globals})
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
    local skips_init = description.skips_init -- a planted bug: application/defects.h
    local loaded = load_version(description, access)
    local hook = loaded.upgrade or not skips_init and loaded.init
    if hook then hook() end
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
  while true do
    local message = sys.receive()
    if message == UPGRADE then take_version() else sys.serve_one(module, message) end
  end
end

function sys.main() sys.run(main) end

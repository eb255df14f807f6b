-- Makes Lua's standard library safe to share a core: it reaches nothing outside, and repeats in the simulator.
-- Lua's own functions are kept under their own names, which their errors tell.
local sys = ...
local raise, sorted_keys, serial, metafield = sys.raise, sys.keys, sys.serial, sys.metafield
local type, select, rawget, next, pcall, error = type, select, rawget, next, pcall, error
local plain_text, unpack, pack, tointeger = tostring, table.unpack, table.pack, math.tointeger
local format, rep, find, sub = string.format, string.rep, string.find, string.sub

sys.load = load
load, loadfile, dofile, collectgarbage, warn, string.dump = nil

local function bad_argument(number, name, problem)
  raise("bad argument #" .. number .. " to '" .. name .. "' (" .. problem .. ")")
end
sys.bad_argument = bad_argument

local function integer(value, default)
  if value == nil then value = default end
  return value and tointeger(value) or
    raise(type(value) == "number" and "number has no integer representation" or "number expected, got " .. type(value))
end
sys.integer = integer

local randomseed, random = math.randomseed, math.random
randomseed(sys.seed)
function math.randomseed(...)
  if select("#", ...) == 0 then return randomseed(random(0), random(0)) end
  return randomseed(...)
end

-- The handler runs after the stack is unwound: within the hook that raised an error, nothing could interrupt it.
local function handle(handler, ok, ...)
  if ok then return true, ... end
  return false, (select(2, pcall(handler, (...))))
end
function xpcall(body, handler, ...)
  if type(handler) ~= "function" then bad_argument(2, "xpcall", "function expected, got " .. type(handler)) end
  return handle(handler, pcall(body, ...))
end

sys.tuple_metatable.__metatable, sys.term_metatable.__metatable = "tuple", "term"

-- Objects show their serial number in the place of an address.
local is_object = {table = true, ["function"] = true, thread = true, userdata = true}
local function address(object) return format("0x%08x", serial(object)) end

local function text(...)
  local value = ...
  local kind = type(value)
  if not is_object[kind] then return plain_text(...) end
  if kind == "userdata" or metafield(value, "__metatable") == "tuple" then return (sys.show(value)) end
  local own, name = metafield(value, "__tostring"), metafield(value, "__name")
  if own == nil then return (type(name) == "string" and name or kind) .. ": " .. address(value) end
  local result = own(value)
  if type(result) ~= "string" and type(result) ~= "number" then raise("'__tostring' must return a string") end
  return plain_text(result)
end
tostring = text

-- Replaces the objects that %s and %p would show by their texts.
local function with_texts(form, values)
  local at, index = 1, 0
  while true do
    local first, last, modifiers, conversion = find(form, "%%([-+ #%d.]*)(.?)", at)
    if not first then return form end
    if conversion ~= "%" then index = index + 1 end
    local value = values[index]
    if conversion == "s" and is_object[type(value)] then
      values[index] = text(value)
    elseif conversion == "p" and is_object[type(value)] and type(value) ~= "userdata" and serial(value) ~= 0 then
      format("%" .. modifiers .. "p", nil) -- raises for modifiers that only %s takes
      values[index], form = address(value), sub(form, 1, last - 1) .. "s" .. sub(form, last + 1)
    end
    at = last + 1
  end
end

function string.format(form, ...)
  local values = pack(...)
  for i = 1, type(form) == "string" and values.n or 0 do
    if is_object[type(values[i])] then
      form = with_texts(form, values)
      break
    end
  end
  return format(form, unpack(values, 1, values.n))
end

function string.rep(piece, count, separator)
  local size = #rep(piece, 1) + #rep("", 2, separator)
  if integer(count) > 1 and size == 0 then return "" end
  if (integer(count) - 1.0) * size > 2 << 20 then raise("resulting string too large: a string has at most 2 MiB") end
  return rep(piece, count, separator)
end

-- The loop keeps the keys that the table had at its start, so other processes may change the table meanwhile.
function pairs(object)
  local own = metafield(object, "__pairs")
  if own ~= nil then
    local iterator, subject, first = own(object)
    return iterator, subject, first
  end
  if type(object) ~= "table" then bad_argument(1, "pairs", "table expected, got " .. type(object)) end
  local keys, place = sorted_keys(object), 0
  return function(subject, before)
    -- Called in another way than by one loop, it is `next`.
    local is_in_turn = subject == object and before == keys[place] and (before ~= nil or place == 0)
    if subject ~= nil and not is_in_turn then return next(subject, before) end
    while true do
      place = place + 1
      local key = keys[place]
      if key == nil then return nil end
      local value = rawget(object, key)
      if value ~= nil then return key, value end
    end
  end, object, nil
end

-- The user's yields carry a mark. Any other yield interrupts or blocks the process, and is passed on to the scheduler.
local resume, yield, status, yieldable = sys.resume, coroutine.yield, coroutine.status, coroutine.isyieldable
local create, running, mark = coroutine.create, coroutine.running, {}
local is_users = sys.set_metatable({}, {__mode = "k"})
local function settle(thread, ok, ...)
  if not ok or status(thread) == "dead" then return ok, ... end
  if select("#", ...) > 0 then return true, select(2, ...) end
  if yieldable() then yield() end
  return settle(thread, resume(thread))
end
local function resume_fully(thread, ...) return settle(thread, resume(thread, ...)) end
local function unwrap(ok, ...)
  if ok then return ... end
  error((...), 0)
end
local function create_marked(body)
  local thread = create(body)
  is_users[thread] = true
  return thread
end
coroutine.close, coroutine.running, coroutine.isyieldable = nil
coroutine.create, coroutine.resume = create_marked, resume_fully
function coroutine.yield(...)
  if not is_users[running()] then raise("attempt to yield from outside a coroutine") end
  return yield(mark, ...)
end
function coroutine.wrap(body)
  local thread = create_marked(body)
  return function(...) return unwrap(resume_fully(thread, ...)) end
end

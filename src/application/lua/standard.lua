-- Makes Lua's standard library safe to share a core: it reaches nothing outside, repeats in the simulator, and its
-- functions that can run long are written in Lua, where they are interrupted.
local sys = ...
local raise, sorted_keys, serial, set_metatable = sys.raise, sys.keys, sys.serial, sys.set_metatable
local type, select, rawget, getmetatable, pcall, error = type, select, rawget, getmetatable, pcall, error
local raw_tostring, raw_concat, raw_unpack, pack = tostring, table.concat, table.unpack, table.pack
local raw_format, raw_rep, raw_find, raw_gsub = string.format, string.rep, string.find, string.gsub
local tointeger = math.tointeger

sys.load = load
load, loadfile, dofile, collectgarbage, warn, string.dump = nil

local function integer(value, default)
  if value == nil then value = default end
  return value and tointeger(value) or raise("an integer is expected, not a " .. type(value))
end
sys.integer = integer

local raw_randomseed = math.randomseed
raw_randomseed(sys.seed)
function math.randomseed(first, second) return raw_randomseed(integer(first), integer(second, 0)) end

-- The handler runs after the stack is unwound: within the hook that raised an error, nothing could interrupt it.
local function handle(handler, ok, ...)
  if ok then return true, ... end
  return false, (select(2, pcall(handler, (...))))
end
function xpcall(body, handler, ...) return handle(handler, pcall(body, ...)) end

-- A table gets a copy of the metamethods, so that none can be added later. Finalizers cannot be interrupted; weak
-- tables and chains of __call can take quadratic time in C.
local metamethods = {"__index", "__newindex", "__call", "__len", "__eq", "__lt", "__le", "__concat", "__close", "__unm",
  "__add", "__sub", "__mul", "__div", "__mod", "__pow", "__idiv", "__band", "__bor", "__bxor", "__shl", "__shr", "__bnot"}
function setmetatable(object, metatable)
  local before = getmetatable(object)
  if before ~= nil and (type(before) ~= "table" or rawget(before, "__metatable") ~= nil) then
    raise("cannot change a protected metatable")
  end
  if metatable == nil then return set_metatable(object, nil) end
  if rawget(metatable, "__gc") ~= nil or rawget(metatable, "__mode") ~= nil then
    raise("__gc and __mode are not supported")
  end
  local copy = {__metatable = rawget(metatable, "__metatable") or metatable}
  for i = 1, #metamethods do
    local method = rawget(metatable, metamethods[i])
    if method ~= nil then copy[metamethods[i]] = method end
  end
  if copy.__call ~= nil and type(copy.__call) ~= "function" then raise("__call must be a function") end
  return set_metatable(object, copy)
end
sys.tuple_metatable.__metatable, sys.term_metatable.__metatable = "tuple", "term"
sys.map_metatable.__metatable = {}
getmetatable("").__metatable = "string"

local function metamethod(value, name)
  local metatable = getmetatable(value)
  return type(metatable) == "table" and rawget(metatable, name)
end

local function text(value)
  local kind = type(value)
  if kind == "userdata" or getmetatable(value) == "tuple" then return (sys.show(value)) end
  if kind ~= "table" and kind ~= "function" and kind ~= "thread" then return raw_tostring(value) end
  local own = metamethod(value, "__tostring")
  if not own then return kind .. ": " .. serial(value) end
  local result = own(value)
  return type(result) == "string" and result or raise("__tostring must return a string")
end
tostring = text

function string.format(form, ...)
  if raw_find(raw_gsub(form, "%%%%", ""), "%%[-+ #%d.]*p") then raise("%p is not supported") end
  local values = pack(...)
  for i = 1, values.n do
    local kind = type(values[i])
    if kind == "table" or kind == "function" or kind == "thread" or kind == "userdata" then values[i] = text(values[i]) end
  end
  return raw_format(form, raw_unpack(values, 1, values.n))
end

function string.rep(piece, count, separator)
  local size = #raw_rep(piece, 1) + #raw_rep(separator or "", 1)
  if size == 0 then return "" end
  if (integer(count) - 1.0) * size > 2 << 20 then raise("a string has at most 2 MiB") end
  return raw_rep(piece, count, separator)
end

next = sys.next
function pairs(object)
  local own = metamethod(object, "__pairs")
  if own then return own(object) end
  local keys, place = sorted_keys(object), 0
  return function()
    while true do
      place = place + 1
      local key = keys[place]
      if key == nil then return nil end
      local value = rawget(object, key)
      if value ~= nil then return key, value end
    end
  end, object, nil
end

local function move(from, first, last, target, to)
  first, last, target, to = integer(first), integer(last), integer(target), to or from
  if target > first then
    for i = last, first, -1 do to[target + i - first] = from[i] end
  else
    for i = first, last do to[target + i - first] = from[i] end
  end
  return to
end
table.move = move

function table.insert(list, ...)
  local size, count = #list, select("#", ...)
  if count == 1 then
    list[size + 1] = ...
    return
  end
  if count ~= 2 then raise("wrong number of arguments to 'insert'") end
  local place, value = ...
  if integer(place) < 1 or place > size + 1 then raise("position out of bounds") end
  move(list, place, size, place + 1)
  list[place] = value
end

function table.remove(list, place)
  local size = #list
  place = integer(place, size)
  if place ~= size and (place < 1 or place > size + 1) then raise("position out of bounds") end
  local value = list[place]
  move(list, place + 1, size, place)
  list[place > size and place or size] = nil
  return value
end

function table.concat(list, separator, first, last)
  local pieces, count = {}, 0
  for i = integer(first, 1), last and integer(last) or #list do
    local piece = list[i]
    if type(piece) ~= "string" and type(piece) ~= "number" then
      raise("invalid value (at index " .. i .. ") in table for 'concat'")
    end
    count = count + 1
    pieces[count] = piece
  end
  return raw_concat(pieces, separator)
end

function table.unpack(list, first, last)
  if getmetatable(list) == nil then return raw_unpack(list, first, last) end
  first, last = integer(first, 1), last and integer(last) or #list
  return raw_unpack(move(list, first, last, 1, {}), 1, last - first + 1)
end

local function less_than(a, b) return a < b end
function table.sort(list, less)
  less = less or less_than
  local size, width = #list, 1
  local from, to = move(list, 1, size, 1, {}), {}
  while width < size do
    for first = 1, size, 2 * width do
      local left, right, middle, last = first, first + width, first + width, first + 2 * width - 1
      if last > size then last = size end
      for place = first, last do
        if right <= last and (left >= middle or less(from[right], from[left])) then
          to[place], right = from[right], right + 1
        else
          to[place], left = from[left], left + 1
        end
      end
    end
    from, to, width = to, from, 2 * width
  end
  move(from, 1, size, 1, list)
end

-- The user's yields carry a mark. Any other yield interrupts or blocks the process, and is passed on to the scheduler.
local raw_resume, raw_yield, status, yieldable = coroutine.resume, coroutine.yield, coroutine.status, coroutine.isyieldable
local create, mark = coroutine.create, {}
local function settle(thread, ok, ...)
  if not ok or status(thread) == "dead" then return ok, ... end
  if select("#", ...) > 0 then return true, select(2, ...) end
  if yieldable() then raw_yield() end
  return settle(thread, raw_resume(thread))
end
local function resume(thread, ...) return settle(thread, raw_resume(thread, ...)) end
local function unwrap(ok, ...)
  if ok then return ... end
  error((...), 0)
end
coroutine.close, coroutine.running, coroutine.isyieldable = nil
coroutine.resume = resume
function coroutine.yield(...) return raw_yield(mark, ...) end
function coroutine.wrap(body)
  local thread = create(body)
  return function(...) return unwrap(resume(thread, ...)) end
end

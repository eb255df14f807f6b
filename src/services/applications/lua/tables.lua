-- The functions of `table` that can run long, in Lua, where they are interrupted. Except for `sort` they serve only
-- huge tables and those whose metamethods are functions; Lua's own serve all others (primitives.cc).
local sys = ...
local raise, bad_argument, integer, type, select = sys.raise, sys.bad_argument, sys.integer, type, select
local concat, unpack, tointeger, ult, maxinteger = table.concat, table.unpack, math.tointeger, math.ult, math.maxinteger
local unpacked_max, sorted_max = 1000000, (1 << 31) - 2

local function length(list) return tointeger(#list) or raise("object length is not an integer") end

local function copy_up(from, first, last, target, to)
  for i = 0, last - first do to[target + i] = from[first + i] end
  return to
end

local function copy_down(from, first, last, target, to)
  for i = last - first, 0, -1 do to[target + i] = from[first + i] end
  return to
end

local function move(from, first, last, target, to)
  first, last, target = integer(first), integer(last), integer(target)
  if to == nil then to = from end
  if last < first then return to end
  if last - first + 1 <= 0 then bad_argument(3, "move", "too many elements to move") end
  if target > maxinteger - (last - first) then bad_argument(4, "move", "destination wrap around") end
  local overlaps = target > first and target <= last and from == to
  return (overlaps and copy_down or copy_up)(from, first, last, target, to)
end

local function insert(list, ...)
  local size, count = length(list), select("#", ...)
  if count == 1 then
    list[size + 1] = ...
    return
  end
  if count ~= 2 then raise("wrong number of arguments to 'insert'") end
  local place, value = integer((...)), select(2, ...)
  if not ult(place - 1, size + 1) then bad_argument(2, "insert", "position out of bounds") end
  copy_down(list, place, size, place + 1, list)
  list[place] = value
end

local function remove(list, place)
  local size = length(list)
  place = integer(place, size)
  if place ~= size and ult(size, place - 1) then bad_argument(2, "remove", "position out of bounds") end
  local value = list[place]
  if place < size then copy_up(list, place + 1, size, place, list) end
  list[place > size and place or size] = nil
  return value
end

local function join(list, separator, first, last)
  local pieces, count = {}, 0
  for i = integer(first, 1), last == nil and length(list) or integer(last) do
    local piece = list[i]
    if type(piece) ~= "string" and type(piece) ~= "number" then
      raise("invalid value (" .. type(piece) .. ") at index " .. i .. " in table for 'concat'")
    end
    count = count + 1
    pieces[count] = piece
  end
  return concat(pieces, separator)
end

local function spread(list, first, last)
  first, last = integer(first, 1), last == nil and length(list) or integer(last)
  if last < first then return end
  if not ult(last - first, unpacked_max) then raise("too many results to unpack") end
  return unpack(copy_up(list, first, last, 1, {}), 1, last - first + 1)
end

for name, interruptible in pairs{move = move, insert = insert, remove = remove, concat = join, unpack = spread} do
  table[name] = sys.quickest(table[name], interruptible, name)
end

local function less_than(a, b) return a < b end

-- A merge sort.
function table.sort(list, less)
  if type(list) ~= "table" then bad_argument(1, "sort", "table expected, got " .. type(list)) end
  local size, width = length(list), 1
  if size <= 1 then return end
  if size > sorted_max then bad_argument(1, "sort", "array too big") end
  if less ~= nil and type(less) ~= "function" then bad_argument(2, "sort", "function expected, got " .. type(less)) end
  less = less or less_than
  local from, to = copy_up(list, 1, size, 1, {}), {}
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
  -- Lua's own sort notices this from four elements on.
  if size > 3 and less(from[size], from[1]) and less(from[1], from[size]) then raise("invalid order function for sorting") end
  copy_up(from, 1, size, 1, list)
end

-- string.find, match, gmatch and gsub. Backtracking happens here, where it is interrupted; Lua's own matcher is only
-- given single classes, which take linear time.
local sys = ...
local raise, integer = sys.raise, sys.integer
local find, sub, type, concat, unpack, tonumber = string.find, string.sub, type, table.concat, table.unpack, tonumber
local set_bytes_max, needle_bytes_max, captures_max, cached_max = 256, 256, 32, 64

-- The class that begins at `at`, and the place after it.
local function class_at(pattern, at)
  local first = sub(pattern, at, at)
  if first == "%" then
    if at == #pattern then raise("malformed pattern (ends with '%')") end
    return sub(pattern, at, at + 1), at + 2
  end
  if first ~= "[" then return (first ~= "." and find(first, "%p")) and "%" .. first or first, at + 1 end
  local last = at + (sub(pattern, at + 1, at + 1) == "^" and 2 or 1)
  repeat
    if last > #pattern then raise("malformed pattern (missing ']')") end
    last = last + (sub(pattern, last, last) == "%" and 2 or 1)
  until sub(pattern, last, last) == "]"
  if last - at >= set_bytes_max then raise("a set of a pattern has more than " .. set_bytes_max .. " bytes") end
  return sub(pattern, at, last), last + 1
end

local function item_at(pattern, at, items, open)
  local first, pair = sub(pattern, at, at), sub(pattern, at, at + 1)
  if first == "(" then
    items.captures = items.captures + 1
    if items.captures > captures_max then raise("too many captures") end
    if pair == "()" then return {kind = "(", index = items.captures}, at + 2 end
    open[#open + 1] = items.captures
    return {kind = "(", index = items.captures}, at + 1
  elseif first == ")" then
    local index = open[#open] or raise("invalid pattern capture")
    open[#open], items.closed[index] = nil, true
    return {kind = ")", index = index}, at + 1
  elseif first == "$" and at == #pattern then
    return {kind = "$"}, at + 1
  elseif pair == "%b" then
    if at + 3 > #pattern then raise("malformed pattern (missing arguments to '%b')") end
    return {kind = "once", one = "^" .. sub(pattern, at, at + 3)}, at + 4
  elseif pair == "%f" then
    if sub(pattern, at + 2, at + 2) ~= "[" then raise("missing '[' after '%f' in pattern") end
    local set, after = class_at(pattern, at + 2)
    return {kind = "once", one = "^%f" .. set}, after
  elseif find(pair, "^%%%d") then
    local index = tonumber(sub(pair, 2))
    if not items.closed[index] then raise("invalid capture index " .. pair .. " in pattern") end
    return {kind = "again", index = index}, at + 2
  end
  local class, after = class_at(pattern, at)
  local item = {kind = "once", class = class, one = "^" .. class, run = "^" .. class .. "*"}
  if not find(pattern, "^[*+?-]", after) then return item, after end
  item.kind = sub(pattern, after, after)
  return item, after + 1
end

local cache, cached = {}, 0
local function compile(pattern)
  if cache[pattern] then return cache[pattern] end
  local items, open = {captures = 0, closed = {}, anchored = sub(pattern, 1, 1) == "^"}, {}
  local at = items.anchored and 2 or 1
  while at <= #pattern do items[#items + 1], at = item_at(pattern, at, items, open) end
  if #open > 0 then raise("unfinished capture") end
  if cached >= cached_max then cache, cached = {}, 0 end
  cache[pattern], cached = items, cached + 1
  return items
end

-- The place after a match of the items from `number` on, or nil. Capture i is found[i] up to found[-i].
local function match_from(text, items, number, at, found)
  local item = items[number]
  if not item then return at end
  local kind = item.kind
  if kind == "once" then
    local _, last = find(text, item.one, at)
    return last and match_from(text, items, number + 1, last + 1, found)
  elseif kind == "(" or kind == ")" then
    found[kind == "(" and item.index or -item.index] = at
    return match_from(text, items, number + 1, at, found)
  elseif kind == "$" then
    return at > #text and at or nil
  elseif kind == "again" then
    local earlier = sub(text, found[item.index], found[-item.index] - 1)
    if sub(text, at, at + #earlier - 1) ~= earlier then return nil end
    return match_from(text, items, number + 1, at + #earlier, found)
  elseif kind == "-" then
    for place = at, #text + 1 do
      local after = match_from(text, items, number + 1, place, found)
      if after or not find(text, item.one, place) then return after end
    end
  else
    local _, last = find(text, kind == "?" and item.one or item.run, at)
    for place = (last or at - 1) + 1, kind == "+" and at + 1 or at, -1 do
      local after = match_from(text, items, number + 1, place, found)
      if after then return after end
    end
  end
end

-- The first match from `at` on that does not end at `excluded`: its start, the place after it, and its captures.
local function search(text, items, at, excluded)
  local found, first = {}, items[1]
  local needed = not items.anchored and first and (first.kind == "once" or first.kind == "+") and first.class
  while at <= #text + 1 do
    if needed then at = find(text, needed, at) end
    if not at then return nil end
    local after = match_from(text, items, 1, at, found)
    if after and after ~= excluded then
      local captures = {}
      for i = 1, items.captures do captures[i] = items.closed[i] and sub(text, found[i], found[-i] - 1) or found[i] end
      return at, after, captures
    end
    if items.anchored then return nil end
    at = at + 1
  end
end

local function start_of(text, at)
  at = integer(at, 1)
  if at < 0 then at = #text + at + 1 end
  return at < 1 and 1 or at
end

local function checked(text)
  if type(text) == "string" then return text end
  return type(text) == "number" and text .. "" or raise("string expected, got " .. type(text))
end

local function or_whole(text, first, after, captures)
  if captures[1] == nil then captures[1] = sub(text, first, after - 1) end
  return captures
end

local function find_plain(text, needle, at)
  if #needle <= needle_bytes_max then return find(text, needle, at, true) end
  local beginning = sub(needle, 1, needle_bytes_max)
  while true do
    at = find(text, beginning, at, true)
    if not at then return nil end
    if sub(text, at, at + #needle - 1) == needle then return at, at + #needle - 1 end
    at = at + 1
  end
end

function string.find(text, pattern, at, plain)
  text, pattern = checked(text), checked(pattern)
  if plain or not find(pattern, "[%^$*+?.([%%-]") then return find_plain(text, pattern, start_of(text, at)) end
  local first, after, captures = search(text, compile(pattern), start_of(text, at))
  if not first then return nil end
  return first, after - 1, unpack(captures)
end

function string.match(text, pattern, at)
  text = checked(text)
  local first, after, captures = search(text, compile(checked(pattern)), start_of(text, at))
  if not first then return nil end
  return unpack(or_whole(text, first, after, captures))
end

function string.gmatch(text, pattern, at)
  text, pattern = checked(text), checked(pattern)
  local items, ended = compile(sub(pattern, 1, 1) == "^" and "%" .. pattern or pattern), nil
  at = start_of(text, at)
  return function()
    local first, after, captures = search(text, items, at, ended)
    if not first then return nil end
    at, ended = after, after
    return unpack(or_whole(text, first, after, captures))
  end
end

local function expand(template, whole, captures)
  local pieces, at = {}, 1
  while true do
    local escape = find(template, "%", at, true)
    pieces[#pieces + 1] = sub(template, at, escape and escape - 1)
    if not escape then return concat(pieces) end
    local code = sub(template, escape + 1, escape + 1)
    if not find(code, "^[%%%d]") then raise("invalid use of '%' in replacement string") end
    pieces[#pieces + 1] = code == "%" and "%" or code == "0" and whole or captures[tonumber(code)]
      or raise("invalid capture index %" .. code .. " in replacement string")
    at = escape + 2
  end
end

function string.gsub(text, pattern, replacement, most)
  text, most = checked(text), integer(most, #checked(text) + 1)
  local items, kind = compile(checked(pattern)), type(replacement)
  if kind ~= "function" and kind ~= "table" and kind ~= "string" and kind ~= "number" then
    sys.bad_argument(3, "gsub", "string/function/table expected, got " .. kind)
  end
  local pieces, count, at, ended, is_changed = {}, 0, 1, nil, false
  while count < most do
    local first, after, captures = search(text, items, at, ended)
    if not first then break end
    local whole, new = sub(text, first, after - 1), nil
    or_whole(text, first, after, captures)
    if kind == "function" then
      new = replacement(unpack(captures))
    elseif kind == "table" then
      new = replacement[captures[1]]
    else
      new = expand(checked(replacement), whole, captures)
    end
    pieces[#pieces + 1] = sub(text, at, first - 1)
    if new and type(new) ~= "string" and type(new) ~= "number" then raise("invalid replacement value (a " .. type(new) .. ")") end
    pieces[#pieces + 1], is_changed = new or whole, is_changed or new
    count, at, ended = count + 1, after, after
    if items.anchored then break end
  end
  pieces[#pieces + 1] = sub(text, at)
  return is_changed and concat(pieces) or text, count
end

-- The modules `crypto` and `date`.
local sys = ...
local raise, integer, type, tonumber = sys.raise, sys.integer, type, tonumber

local function text(value, what)
  if type(value) == "string" then return value end
  raise(what .. " must be a string, not a " .. type(value) .. (type(value) == "table" and ": see erlang.text" or ""))
end
sys.text = text

crypto = {}
for _, name in ipairs{"sha256", "to_hex", "from_hex", "to_base64", "from_base64"} do
  crypto[name] = function(bytes) return sys[name](text(bytes, "the argument")) end
end
function crypto.hmac_sha256(key, bytes) return sys.hmac_sha256(text(key, "a key"), text(bytes, "a message")) end
function crypto.equal(a, b) return sys.equal(text(a, "a secret"), text(b, "a secret")) end
function crypto.random(count)
  sys.perform("crypto.random", integer(count))
  return sys.outcome()
end

-- Times are milliseconds since 1970 in UTC, in the Gregorian calendar.
local day_ms, earliest_ms, latest_ms = 86400000, -62167219200000, 253402300799999
local days_before_month = {0, 31, 59, 90, 120, 151, 181, 212, 243, 273, 304, 334}
local day_names = {"Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday"}
local month_names = {"January", "February", "March", "April", "May", "June", "July", "August", "September", "October",
  "November", "December"}

-- Days since 1970 of the month's first day. Months beyond 1 to 12 go on into other years.
local function first_day_of(year, month)
  year, month = year + (month - 1) // 12, (month - 1) % 12 + 1
  local counted = month > 2 and year or year - 1 -- the last year whose leap day has passed
  local leap_days = counted // 4 - counted // 100 + counted // 400 - 477 -- 477 were before 1970
  return 365 * (year - 1970) + leap_days + days_before_month[month]
end

local function checked_time(ms)
  if ms < earliest_ms or ms > latest_ms then raise("a time must be within the years 0 to 9999") end
  return ms
end

date = {}

function date.time(fields)
  local function field(name, default)
    local value = integer(fields[name], default)
    if value < -(1 << 31) or value > 1 << 31 then raise("the field " .. name .. " is out of range") end
    return value
  end
  local days = first_day_of(field("year"), field("month")) + field("day") - 1
  checked_time(days * (day_ms + 0.0))
  return checked_time(days * day_ms + ((field("hour", 0) * 60 + field("min", 0)) * 60 + field("sec", 0)) * 1000 + field("ms", 0))
end

function date.fields(ms)
  ms = checked_time(integer(ms, process.now()))
  local days, rest = ms // day_ms, ms % day_ms
  local year, month = 1970 + days * 400 // 146097 + 1, 12
  while first_day_of(year, 1) > days do year = year - 1 end
  while first_day_of(year, month) > days do month = month - 1 end
  return {year = year, month = month, day = days - first_day_of(year, month) + 1, hour = rest // 3600000,
    min = rest // 60000 % 60, sec = rest // 1000 % 60, ms = rest % 1000, weekday = (days + 3) % 7 + 1,
    yday = days - first_day_of(year, 1) + 1}
end

local numbers = {Y = {"%04d", "year"}, m = {"%02d", "month"}, d = {"%02d", "day"}, H = {"%02d", "hour"}, M = {"%02d", "min"},
  S = {"%02d", "sec"}, L = {"%03d", "ms"}, j = {"%03d", "yday"}, u = {"%d", "weekday"}}

function date.format(ms, form)
  local fields = date.fields(ms)
  local day, month = day_names[fields.weekday], month_names[fields.month]
  local words = {A = day, a = day:sub(1, 3), B = month, b = month:sub(1, 3), ["%"] = "%"}
  return (text(form or "%Y-%m-%dT%H:%M:%S.%LZ", "a format"):gsub("%%(.?)", function(letter)
    local number = numbers[letter]
    return number and number[1]:format(fields[number[2]]) or words[letter] or raise("date.format has no %" .. letter)
  end))
end

-- The minutes by which a zone is ahead of UTC; nil if it is malformed.
local function zone_minutes(zone)
  if zone == "" or zone == "Z" or zone == "z" then return 0 end
  local sign, hours, minutes = zone:match("^([+-])([01]%d):?([0-5]%d)$")
  return sign and (sign == "+" and 1 or -1) * (60 * tonumber(hours) + tonumber(minutes))
end

function date.parse(source)
  local function malformed() raise("'" .. source:sub(1, 64) .. "' is no time such as 2024-02-29 or 2024-02-29T12:30:00Z") end
  local year, month, day, rest = text(source, "a time"):match("^(%d%d%d%d)%-(%d%d)%-(%d%d)(.*)$")
  if not year then malformed() end
  local hour, min, sec, fraction, zone = (rest == "" and "T00:00:00" or rest):match("^[Tt ](%d%d):(%d%d):(%d%d)([.%d]*)(.*)$")
  if not hour or not zone_minutes(zone) or fraction ~= "" and not fraction:find("^%.%d+$") then malformed() end
  local given = {year = tonumber(year), month = tonumber(month), day = tonumber(day), hour = tonumber(hour),
    min = tonumber(min), sec = tonumber(sec), ms = tonumber((fraction:sub(2) .. "000"):sub(1, 3))}
  local ms = date.time(given)
  local found = date.fields(ms)
  for name, value in pairs(given) do
    if found[name] ~= value then malformed() end
  end
  return ms - 60000 * zone_minutes(zone)
end

local counter = {}

function counter.add(amount)
  local value = (state.get("value") or 0) + amount
  state.put("value", value)  -- returns when a majority has it on disk
  return value
end

return counter

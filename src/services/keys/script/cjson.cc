// The library `cjson`: its table and its settings, which last until the run ends.
#include "services/keys/script/libraries.h"
#include "services/keys/script/session.h"

namespace asterism::keys::script {

namespace {

// A function of settings takes each as an optional argument, and returns them all.

void expect_settings(lua_State* lua, int count) {
  luaL_argcheck(lua, lua_gettop(lua) <= count, count + 1, "found too many arguments");
  lua_settop(lua, count);
}

void update_integer(lua_State* lua, int argument, int& setting, int least, int greatest) {
  if (!lua_isnil(lua, argument)) {
    const int value = luaL_checkint(lua, argument);
    if (value < least || value > greatest)
      luaL_argerror(lua, 1, lua_pushfstring(lua, "expected integer between %d and %d", least, greatest));
    setting = value;
  }
  lua_pushinteger(lua, setting);
}

constexpr const char* off_or_on[] = {"off", "on", nullptr};
constexpr const char* off_on_or_null[] = {"off", "on", "null", nullptr};

void update_choice(lua_State* lua, int& setting, const char* const* names) {
  if (lua_isboolean(lua, 1))
    setting = lua_toboolean(lua, 1);
  else if (!lua_isnil(lua, 1))
    setting = luaL_checkoption(lua, 1, nullptr, names);
  if (setting == JsonSettings::as_null)
    lua_pushstring(lua, names[setting]);
  else
    lua_pushboolean(lua, setting);
}

template <int JsonSettings::* setting, int greatest>
int positive_setting(lua_State* lua) {
  expect_settings(lua, 1);
  update_integer(lua, 1, session().json.*setting, 1, greatest);
  return 1;
}

template <int JsonSettings::* setting, const char* const* names>
int choice_setting(lua_State* lua) {
  expect_settings(lua, 1);
  update_choice(lua, session().json.*setting, names);
  return 1;
}

int sparse_array_settings(lua_State* lua) {
  expect_settings(lua, 3);
  JsonSettings& settings = session().json;
  update_choice(lua, settings.converts_sparse_arrays, off_or_on);
  update_integer(lua, 2, settings.sparse_ratio, 0, INT32_MAX);
  update_integer(lua, 3, settings.sparse_safe_size, 0, INT32_MAX);
  return 3;
}

}  // namespace

void add_cjson(lua_State* lua) {
  using Settings = JsonSettings;
  set_functions(lua, {{"encode", cjson_encode},
                      {"decode", cjson_decode},
                      {"encode_sparse_array", sparse_array_settings},
                      {"encode_max_depth", positive_setting<&Settings::encode_depth_max, INT32_MAX>},
                      {"decode_max_depth", positive_setting<&Settings::decode_depth_max, INT32_MAX>},
                      {"encode_number_precision", positive_setting<&Settings::precision, 14>},
                      {"encode_keep_buffer", choice_setting<&Settings::keeps_buffer, off_or_on>},
                      {"encode_invalid_numbers", choice_setting<&Settings::encodes_invalid_numbers, off_on_or_null>},
                      {"decode_invalid_numbers", choice_setting<&Settings::decodes_invalid_numbers, off_or_on>}});
  lua_pushlightuserdata(lua, nullptr);
  lua_setfield(lua, -2, "null");
  lua_pushliteral(lua, "cjson");
  lua_setfield(lua, -2, "_NAME");
  lua_pushliteral(lua, "2.1.0");
  lua_setfield(lua, -2, "_VERSION");
}

}  // namespace asterism::keys::script

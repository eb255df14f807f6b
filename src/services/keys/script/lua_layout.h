// The objects and inner functions of Lua 5.1.5 that the hooks need, and that Debian installs no header for. Lua 5.1 is
// final, so they do not change. A struct may end before Lua's own does.
#pragma once

#include "services/keys/script/lua_api.h"

namespace asterism::keys::script::layout {

static_assert(BytesView(LUA_RELEASE) == "Lua 5.1.5" && sizeof(void*) == 8);

/// Its bytes and a zero follow it.
struct String {
  String* next;  // in its bucket
  uint8_t type;
  uint8_t colour;  // the collector's marks
  uint8_t reserved_word;
  uint32_t hash;
  size_t size;
};

/// TValue.
struct Slot {
  union {
    void* pointer;
    uintptr_t bits;
    const String* string;
    double number;
    int boolean;
  };
  int type;
};

struct Node {
  Slot value;
  Slot key;
  const Node* next;
};

struct Table {
  void* next;
  uint8_t type;
  uint8_t colour;
  uint8_t absent_metamethods;
  uint8_t log2_nodes;
  Table* metatable;
  Slot* array;
  Node* nodes;
  Node* last_free;
  void* next_gray;
  int array_size;
};

/// global_State.
struct Shared {
  String** buckets;
  uint32_t string_count;
  int bucket_count;
  lua_Alloc allocate;
  void* allocator;
  uint8_t current_white;
};

/// lua_State.
struct Thread {
  void* next;
  uint8_t type;
  uint8_t colour;
  uint8_t status;
  Slot* top;
  Slot* base;
  Shared* shared;
};

inline Thread& thread_of(lua_State* lua) { return *reinterpret_cast<Thread*>(lua); }

extern "C" {
void luaA_pushobject(lua_State* lua, const Slot* value);
int luaD_poscall(lua_State* lua, Slot* first_result);
int luaD_precall(lua_State* lua, Slot* function, int results);
void luaD_throw(lua_State* lua, int code);
void luaG_runerror(lua_State* lua, const char* format, ...);
const Slot* luaH_get(Table* table, const Slot* key);
const Slot* luaH_getnum(Table* table, int key);
const Slot* luaH_getstr(Table* table, const String* key);
int luaH_next(lua_State* lua, Table* table, Slot* key);
Slot* luaH_set(lua_State* lua, Table* table, const Slot* key);
void luaK_concat(void* function, int* jumps, int more_jumps);
void* luaM_realloc_(lua_State* lua, void* block, size_t old_size, size_t size);
int luaO_str2d(const char* text, double* number);
void luaS_resize(lua_State* lua, int bucket_count);
}

}  // namespace asterism::keys::script::layout

# cmake -DIN=liblua5.1.a -DOUT=archive -DHEADER=header -P rename_lua.cmake
#
# Copies Lua's archive with the prefix lua51_ on each global symbol, and writes a header with the same names as macros.
# Where one object file of Lua calls a function NAME of the list `hooked` in another, it calls lua51_hook_NAME instead.
cmake_minimum_required(VERSION 3.25)

set(hooked
    luaH_get luaH_getnum luaH_getstr luaH_set luaH_setnum luaH_next  # table_hooks.cc
    luaS_newlstr luaO_str2d strcoll strtoul  # string_hooks.cc
    luaD_precall luaD_poscall luaD_throw lua_getstack luaK_concat  # call_hooks.cc
    acos asin atan atan2 cos cosh exp fmod log log10 pow sin sinh tan tanh)  # math_hooks.cc
set(left_out ldblib.o linit.o liolib.o loadlib.o loslib.o)

set(folder ${OUT}.objects)
file(REMOVE_RECURSE ${folder} ${OUT})
file(MAKE_DIRECTORY ${folder})

# Runs a command in the folder, and sets `result` to the lines that it prints.
function(lines_of result)
  execute_process(COMMAND ${ARGN} WORKING_DIRECTORY ${folder} OUTPUT_VARIABLE text COMMAND_ERROR_IS_FATAL ANY)
  string(REGEX MATCHALL "[^\n]+" lines "${text}")
  set(${result} ${lines} PARENT_SCOPE)
endfunction()

lines_of(ignored ar x ${IN})
lines_of(objects ar t ${IN})
lines_of(globals nm --extern-only --defined-only --just-symbols ${IN})
list(REMOVE_ITEM objects ${left_out})

foreach(object IN LISTS objects)
  lines_of(needed nm --undefined-only --just-symbols ${object})
  set(renames "")
  set(prefixed ${globals})
  foreach(name IN LISTS needed)
    if(name IN_LIST hooked)
      string(APPEND renames "${name} lua51_hook_${name}\n")
      list(REMOVE_ITEM prefixed ${name})
    endif()
  endforeach()
  foreach(name IN LISTS prefixed)
    string(APPEND renames "${name} lua51_${name}\n")
  endforeach()
  file(WRITE ${folder}/renames "${renames}")
  lines_of(ignored objcopy --redefine-syms=renames ${object})
endforeach()
lines_of(ignored ar rcsD ${OUT} ${objects})
file(REMOVE_RECURSE ${folder})

set(macros "#pragma once\n")
foreach(name IN LISTS globals)
  string(APPEND macros "#define ${name} lua51_${name}\n")
endforeach()
file(WRITE ${HEADER} "${macros}")

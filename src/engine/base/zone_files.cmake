# write_zone_files(SOURCE): writes the source that defines zone_files.h's list, from Debian's package tzdata.
function(write_zone_files source)
  find_path(ZONEINFO tzdata.zi PATHS /usr/share/zoneinfo REQUIRED)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${ZONEINFO}/tzdata.zi)
  # "Z name …" begins a zone, and "L zone name" gives one another name.
  file(STRINGS ${ZONEINFO}/tzdata.zi lines REGEX "^[ZL] ")
  foreach(line IN LISTS lines)
    string(REPLACE " " ";" words ${line})
    list(GET words 1 zone)
    string(MD5 hash ${zone})
    set(label zone_${hash})
    if(line MATCHES "^Z")
      set(name ${zone})
      string(APPEND assembly "${label}: .incbin \"${ZONEINFO}/${zone}\"\n${label}_end:\n")
      string(APPEND labels "extern \"C\" const char ${label}[], ${label}_end[];\n")
    else()
      list(GET words 2 name)
    endif()
    string(APPEND files "    {\"${name}\", ${label}, ${label}_end},\n")
  endforeach()
  file(CONFIGURE OUTPUT ${source} @ONLY CONTENT [[
#include "engine/base/zone_files.h"
asm(R"(.pushsection .rodata
@assembly@.popsection)");
@labels@
std::span<const asterism::ZoneFile> asterism::zone_files() {
  static constexpr ZoneFile files[] = {
@files@  };
  return files;
}
]])
endfunction()

# Chooses the services of the build from ASTERISM_BUILD_SERVICES (docs/internals/building.md). Sets built_services and
# lacking_services, and writes the header built.h.
set(all_services tables log queues keys databases streams files jobs swarms content applications ledgers)
# A service is built with those whose data it cannot do without (front/service/neighbours.h).
set(streams_need log files)
set(jobs_need log files)
set(swarms_need files)
set(content_need files)

set(ASTERISM_BUILD_SERVICES all CACHE STRING "The services to build, with commas between them, or all")
string(REGEX REPLACE "[, ]+" ";" wanted_services "${ASTERISM_BUILD_SERVICES}")
string(TOLOWER "tables;${wanted_services}" wanted_services)
list(REMOVE_ITEM wanted_services "")
foreach(service IN LISTS wanted_services)
  if(service STREQUAL "all")
    list(APPEND wanted_services ${all_services})
  elseif(service IN_LIST all_services)
    list(APPEND wanted_services ${${service}_need})
  else()
    list(JOIN all_services ", " names)
    message(FATAL_ERROR "ASTERISM_BUILD_SERVICES: there is no service ${service}. Choose among ${names}, or say all")
  endif()
endforeach()

set(built_services)
set(lacking_services)
set(constants)
foreach(service IN LISTS all_services)
  if(service IN_LIST wanted_services)
    list(APPEND built_services ${service})
    string(APPEND constants "inline constexpr bool ${service} = true;\n")
  else()
    list(APPEND lacking_services ${service})
    string(APPEND constants "inline constexpr bool ${service} = false;\n")
  endif()
endforeach()
list(TRANSFORM lacking_services REPLACE ".+" "\"\\0\"" OUTPUT_VARIABLE quoted)
list(JOIN quoted ", " quoted)
file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/generated/built.h @ONLY CONTENT [[
// Made by cmake/services.cmake. What a service defines may be used only within `if constexpr (built::NAME)`.
#pragma once
#include <initializer_list>
#include <string_view>
namespace asterism::built {
@constants@inline constexpr std::initializer_list<std::string_view> lacking{@quoted@};
}
]])

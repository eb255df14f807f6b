// Runs another program to its end.
#pragma once

#include <string>
#include <vector>

#include "engine/base/result.h"

namespace asterism {

/// The program reads the file `input` as its standard input, and its standard output is dropped. Errors: io, with the
/// end of what the program wrote to standard error.
Status run_program(const std::string& program, std::vector<std::string> arguments,
                   const std::string& input = "/dev/null");

}  // namespace asterism

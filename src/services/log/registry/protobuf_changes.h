// Checks whether a Protocol Buffers schema can read data written with another schema, by Confluent's rules. Pure.
#pragma once

#include "front/formats/protobuf_schema.h"
#include "services/log/registry/comparison.h"

namespace asterism::log::registry {

/// Messages are compared by their names, and fields by their numbers. Imported files are not compared.
Obstacle obstacle_between(const ProtobufSchema& reader, const ProtobufSchema& writer, Comparison& comparison);

}  // namespace asterism::log::registry

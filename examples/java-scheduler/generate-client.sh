#!/bin/sh
# Generates and builds the Java client of the cluster at QUORATE_URL, in the folder that the argument names.
# It needs curl, a JDK and Maven.
set -eu
client=$1
version=7.27.0

mkdir -p "$client"
cd "$client"
curl --fail --silent --show-error -H "Authorization: Bearer ${QUORATE_TOKEN:-}" -o openapi.json "$QUORATE_URL/openapi.json"
mvn -B -q dependency:copy -Dartifact=org.openapitools:openapi-generator-cli:$version -DoutputDirectory=.
java -jar openapi-generator-cli-$version.jar generate -g java -i openapi.json -o . >generator.log
mvn -B -q package -Dmaven.test.skip -Dmaven.javadoc.skip

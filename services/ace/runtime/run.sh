# Starts a command with the programs and libraries that the build has installed. It runs in the directory of the package.
here=$(pwd)
ace="$here/.ace"
PATH="$here/node_modules/.bin:$ace/tools/node_modules/.bin:$ace/python/bin:$ace/project/bin:$ace/server/bin:$ace/python-home/bin:$ace/node/bin:$ace/bin:$PATH"
PYTHONPATH="$ace/python:$ace/project:$ace/server:$ace${PYTHONPATH:+:$PYTHONPATH}"
# Node.js splits NODE_OPTIONS into words, so quotes and backslashes must be escaped.
quoted=$(printf %s "$ace" | sed 's/["\\]/\\&/g')
NODE_OPTIONS="--require=\"$quoted/localhost-names.cjs\" --require=\"$quoted/reachable-server.cjs\"${NODE_OPTIONS:+ $NODE_OPTIONS}"
export PATH PYTHONPATH NODE_OPTIONS
exec "$@"

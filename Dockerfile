# An image with the programs of examples/orders, this package as built from the sources, and what they need to run.
ARG NODE_IMAGE=node:24-bookworm-slim

FROM ${NODE_IMAGE} AS build
WORKDIR /app
COPY package.json package-lock.json ./
# Of the development dependencies, install only the compiler and what the example loads, in their locked versions.
RUN npm pkg delete devDependencies \
  && npm pkg set 'devDependencies.typescript=*' 'devDependencies.@types/node=*' \
    'dependencies.kafkajs=*' 'dependencies.pino=*' 'dependencies.prom-client=*' \
  && npm install --ignore-scripts
COPY tsconfig.json tsconfig.build.json ./
COPY src src
RUN npx tsc -p tsconfig.build.json && npm prune --omit=dev --ignore-scripts

FROM ${NODE_IMAGE}
WORKDIR /app
ENV NODE_ENV=production
# These files have the modes of the clone, which may let only their owner read them. 1000 is the user `node`.
COPY --from=build --chown=1000:1000 /app/package.json ./
COPY --from=build /app/node_modules node_modules
COPY --from=build /app/dist dist
COPY --chown=1000:1000 examples/orders examples/orders
USER node
# Run the image with `docker run --init`. As PID 1, node ignores a SIGTERM until the program has a listener.
ENTRYPOINT ["node"]
CMD ["examples/orders/consumer.js"]

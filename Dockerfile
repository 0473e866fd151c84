# An image with the programs of examples/orders and the packages that they need. Nothing is installed or compiled here, so run
# `npm ci && npm run build` first. .dockerignore lists the files that are copied.
ARG NODE_IMAGE=node:20-bookworm-slim
FROM ${NODE_IMAGE}
WORKDIR /app
ENV NODE_ENV=production
COPY . .
USER node
ENTRYPOINT ["node"]
CMD ["examples/orders/consumer.js"]

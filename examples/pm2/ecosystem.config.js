// Start with `npx pm2 start ecosystem.config.js`, and deploy with `npx pm2 reload ecosystem.config.js`.
module.exports = {
  apps: [
    {
      name: 'orders',
      script: 'app.js',
      exec_mode: 'cluster',
      instances: 3,
      // A reload stops an old worker when the new one has sent 'ready', or at the latest after listen_timeout.
      wait_ready: true,
      listen_timeout: 30_000,
      // The time until SIGKILL: 8 s for handOver(), and 7 s for the rest.
      kill_timeout: 15_000,
      // PM2 runs this file at each reload that names it, so each deploy gets a new version.
      env: { DEPLOY_ID: new Date().toISOString() },
    },
  ],
}

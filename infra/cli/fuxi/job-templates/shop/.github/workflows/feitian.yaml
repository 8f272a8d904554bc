# Plans each pull request, and applies the main branch. The runner needs the cluster's network and the command `feitian`.
name: feitian
on:
  pull_request:
  push:
    branches: [main]
permissions:
  contents: read
jobs:
  deploy:
    runs-on: self-hosted
    # The environment `production` has the login that may apply. A pull request can edit this file, so limit that environment to the branch
    # `main`, under "Deployment branches and tags" in its settings.
    environment: ${{ github.event_name == 'push' && 'production' || 'review' }}
    steps:
      - uses: actions/checkout@v4
        with: { fetch-depth: 0, submodules: recursive, lfs: true }
      - name: Log in
        env:
          FEITIAN_LOGIN: ${{ secrets.FEITIAN_LOGIN }}
        run: |
          FEITIAN_DIR=$(mktemp -d -p "$RUNNER_TEMP")
          export FEITIAN_DIR
          echo "FEITIAN_DIR=$FEITIAN_DIR" >> "$GITHUB_ENV"
          printf %s "$FEITIAN_LOGIN" > "$FEITIAN_DIR/login.json"
          feitian login
      - if: github.event_name == 'pull_request'
        run: feitian plan --repair --markdown >> "$GITHUB_STEP_SUMMARY"
      - if: github.event_name == 'push'
        run: feitian apply --yes --repair

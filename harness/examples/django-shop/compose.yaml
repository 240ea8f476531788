# The shop in containers: see docs/start/compose.md. `tools/images/build.sh images postgres redis django` builds its images.
x-shop: &shop
  image: ${SHOP_IMAGES:-oci:images}:django
  working_dir: /app
  volumes:
    - ./shop:/app/shop:ro
  environment:
    PYTHONPATH: /app
    DJANGO_SETTINGS_MODULE: shop.settings
    DATABASE_HOST: db
    QUEUE_URL: redis://queue
    PAYMENTS_URL: http://api.payments.example

x-migrated: &migrated
  migrate:
    condition: service_completed_successfully
  queue:
    condition: service_healthy

services:
  db:
    image: ${SHOP_IMAGES:-oci:images}:postgres
    restart: always
    environment:
      POSTGRES_USER: shop
      POSTGRES_DB: postgres
      POSTGRES_HOST_AUTH_METHOD: trust
    volumes:
      - orders:/var/lib/postgresql/data
    healthcheck:
      test: pg_isready --host db --username shop --dbname postgres
      interval: 2s
      retries: 30

  queue:
    image: ${SHOP_IMAGES:-oci:images}:redis
    restart: always
    command: redis-server --appendonly yes --appendfsync always
    healthcheck:
      test: [CMD, redis-cli, ping]
      interval: 2s

  migrate:
    <<: *shop
    command: django-admin migrate --run-syncdb
    depends_on:
      db:
        condition: service_healthy

  web:
    <<: *shop
    restart: always
    command: gunicorn shop.wsgi --bind 0.0.0.0:8000 --threads 4
    ports:
      - 8080:8000
    depends_on: *migrated

  worker:
    <<: *shop
    restart: always
    command: django-admin work
    depends_on: *migrated

volumes:
  orders:

/** Outlines on a grid of 20. */
const PATHS = {
  overview: 'M2 16l2.5-4 .7-7h8l.8 7 3 4zM13.6 8.5H17l.5 4L19 16h-2',
  services: 'M10 3l7 3.5-7 3.5-7-3.5zM3 10l7 3.5 7-3.5M3 13.5l7 3.5 7-3.5',
  jobs: 'M10 3a7 7 0 100 14 7 7 0 000-14zM10 6.5V10l2.5 1.5',
  tasks: 'M3.5 3.5h5v5h-5zM11.5 3.5h5v5h-5zM3.5 11.5h5v5h-5zM11.5 11.5h5v5h-5z',
  schedulers: 'M3.5 5h13M3.5 10h13M3.5 15h7M13.5 13l3 2-3 2z',
  frameworks: 'M10 2.5l6.5 3.75v7.5L10 17.5l-6.5-3.75v-7.5zM3.5 6.25L10 10l6.5-3.75M10 10v7.5',
  masters:
    'M10 2.5a2.25 2.25 0 100 4.5 2.25 2.25 0 000-4.5zM4.5 12.5a2.25 2.25 0 100 4.5 2.25 2.25 0 000-4.5zM15.5 12.5a2.25 2.25 0 100 4.5 2.25 2.25 0 000-4.5zM8.8 7l-3.2 5.5M11.2 7l3.2 5.5M7 14.75h6',
  agents: 'M3 4h14v5H3zM3 11h14v5H3zM6 6.5h.5M6 13.5h.5',
  roles: 'M10 3a7 7 0 107 7h-7zM13 2.5V7h4.5A6 6 0 0013 2.5z',
  znodes: 'M3 3h6v4H3zM11 8.5h6v3h-6zM11 14h6v3h-6zM6 7v8.5h5M6 10h5',
  volumes: 'M4 5c0-3 12-3 12 0s-12 3-12 0zM4 5v10c0 3 12 3 12 0V5M4 10c0 3 12 3 12 0',
  secrets: 'M4.5 9h11v8h-11zM7 9V6a3 3 0 016 0v3M10 12v2',
  doctor: 'M2 10.5h3.5L8 4l4 12 2.5-5.5H18',
  events: 'M4 5h.5M4 10h.5M4 15h.5M8 5h8M8 10h6M8 15h8',
  history: 'M3 3v14h14M6 13l3.5-5 3 3L17 5',
  audit: 'M10 2.5l6 2.25V10c0 3.5-2.5 6-6 7.5-3.5-1.5-6-4-6-7.5V4.75zM7.5 10l2 2 3-4',
  search: 'M9 3.5a5.5 5.5 0 100 11 5.5 5.5 0 000-11zM13 13l4 4',
  menu: 'M3 5.5h14M3 10h14M3 14.5h14',
  close: 'M5 5l10 10M15 5L5 15',
  check: 'M4.5 10.5l3.5 3.5 7.5-8',
  warning: 'M10 3l8 13.5H2zM10 8.5v3.5M10 14.25v.1',
  copy: 'M7 7h10v10H7zM13 4V3H3v10h1',
  directory: 'M2.5 4.5h5l2 2h8v9h-15z',
  file: 'M5 2.5h6.5L15 6v11.5H5zM11 2.5v4h4',
  download: 'M10 3v10M6 9.5l4 4 4-4M4 17h12',
  light:
    'M10 7a3 3 0 100 6 3 3 0 000-6zM10 2v1.5M10 16.5V18M2 10h1.5M16.5 10H18M4.3 4.3l1.1 1.1M14.6 14.6l1.1 1.1M4.3 15.7l1.1-1.1M14.6 5.4l1.1-1.1',
  dark: 'M16.5 11.5A7 7 0 018.5 3.5a7 7 0 108 8z',
  up: 'M10 15V5M6 9l4-4 4 4',
  down: 'M10 5v10M6 11l4 4 4-4',
} as const;

export type IconName = keyof typeof PATHS;

export function Icon({ name }: { name: IconName }) {
  return (
    <svg class="icon" viewBox="0 0 20 20" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}

export function Logo() {
  return (
    <svg class="logo" viewBox="0 0 32 24" aria-hidden="true">
      <path class="far" d="M17 10h10.5l1 5 3.5 6H17z" />
      <path d="M5.5 3h14L21 13l5 8H0l4.5-8z" />
    </svg>
  );
}

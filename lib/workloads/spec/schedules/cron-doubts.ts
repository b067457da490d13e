// Detects cron expressions that other schedulers read differently, or that people often misread.

const NUMBER = /^\d+$/;

function splitFields(schedule: string): string[] {
  return schedule.trim().split(/\s+/);
}

/** Returns why a cron expression from Quartz or AWS, which has a `?`, would mean something else here, or null. */
export function cronAmbiguity(schedule: string): string | null {
  const fields = splitFields(schedule);
  if (fields.length < 6 || !fields.includes('?')) return null;
  const ambiguous = `${JSON.stringify(schedule)} is ambiguous`;
  if (fields.length === 6 && (fields[2] === '?' || fields[4] === '?')) {
    const five = fields.slice(0, 5).join(' ').replaceAll('?', '*');
    const weekdays = hasNumberedWeekday(fields[4]!) ? ', with weekdays by name (1 is SUN at AWS)' : '';
    return `${ambiguous}: AWS reads six fields as minute to year, and Tepui as second to weekday. For AWS's meaning write "${five}"${weekdays}; for seconds first, write * in place of ?`;
  }
  return hasNumberedWeekday(fields[5]!)
    ? `${ambiguous}: weekday 1 is Sunday in Quartz, and Monday in cron. Write weekdays by name, such as MON-FRI`
    : null;
}

/** Returns whether a weekday is written as a number. The 2 of `MON#2` or of a step does not count. */
function hasNumberedWeekday(field: string): boolean {
  return /(?:^|[,+-])\d/.test(field);
}

export function cronDoubts(schedule: string): string[] {
  const fields = splitFields(schedule);
  if (fields.length < 5 || cronAmbiguity(schedule) !== null) return [];
  const [second = '', minute = '', hour = '', day = '', , weekday = ''] =
    fields.length === 5 ? ['0', ...fields] : fields;
  const doubts = [...unevenStep(minute, 60, 'minutes', 'M'), ...unevenStep(hour, 24, 'hours', 'H')];
  const isTimeOfDay = NUMBER.test(second) && NUMBER.test(minute) && Number(minute) < 24;
  if (
    fields.length === 6 &&
    isTimeOfDay &&
    Number(second) + Number(minute) > 0 &&
    hour === '*' &&
    weekday === '*'
  )
    doubts.push(
      `has six fields, so the first is the second, and it runs every hour. For ${minute}:${second.padStart(2, '0')} write "${fields.slice(0, 5).join(' ')}"; if every hour is meant, add a seventh field, *, for the year`,
    );
  if (fields.length === 6 && NUMBER.test(second) && couldBeHours(minute) && hour === '*' && weekday === '*')
    doubts.push(
      `has six fields, so the first is the second, and ${minute} counts minutes. For hours, as in Nomad, write "${fields.slice(0, 5).join(' ')}"; if minutes are meant, add a seventh field, *, for the year`,
    );
  if (minute === '*' && /^(?:\d+|\*\/\d+)$/.test(hour) && hour !== '*/1')
    doubts.push(
      'runs every minute of its hours. For one run write 0 as the minute, or 0-59 if all are meant',
    );
  if (!['*', '?'].includes(day) && !['*', '?'].includes(weekday) && !weekday.startsWith('+'))
    doubts.push(
      `names a day and a weekday, so it runs when either matches. If both must match, write +${weekday} as the weekday`,
    );
  return doubts;
}

/** Returns whether a step, range or list would also be valid as hours. */
function couldBeHours(field: string): boolean {
  const numbers = field.match(/\d+/g) ?? [];
  return /[/,-]/.test(field) && numbers.every((one) => Number(one) < 24);
}

function unevenStep(field: string, cycle: number, unit: string, letter: string): string[] {
  const step = Number(/^\*\/(\d+)$/.exec(field)?.[1] ?? 1);
  if (cycle % step === 0) return [];
  return [
    `${field} starts again at 0, so one gap is ${cycle % step} ${unit} and not ${step}. For even gaps write R//PT${step}${letter}; otherwise write 0-${cycle - 1}/${step}`,
  ];
}

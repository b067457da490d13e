<?xml version="1.0" encoding="UTF-8"?>
<!-- Daemons log to standard error. A worker logs to a file under logs/workers-artifacts. -->
<Configuration>
  <Appenders>
    <Select>
      <SystemPropertyArbiter propertyName="worker.port">
        <RollingFile name="out"
            fileName="${sys:workers.artifacts}/${sys:storm.id}/${sys:worker.port}/${sys:logfile.name}"
            filePattern="${sys:workers.artifacts}/${sys:storm.id}/${sys:worker.port}/${sys:logfile.name}.%i">
          <PatternLayout pattern="%d %p %c{1.} %m%n"/>
          <SizeBasedTriggeringPolicy size="20 MB"/>
          <DefaultRolloverStrategy max="3"/>
        </RollingFile>
      </SystemPropertyArbiter>
      <DefaultArbiter>
        <Console name="out" target="SYSTEM_ERR">
          <PatternLayout pattern="%d %p %c{1.} %m%n"/>
        </Console>
      </DefaultArbiter>
    </Select>
  </Appenders>
  <Loggers>
    <Logger name="org.apache.storm.shade" level="warn"/>
    <Root level="${sys:log.level:-info}">
      <AppenderRef ref="out"/>
    </Root>
  </Loggers>
</Configuration>

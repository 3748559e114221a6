using System.Globalization;
using Buoy.Linux;
using Buoy.Linux.Files;
using Buoy.Linux.Processes;
using Buoy.Membership.Configuration;
using Microsoft.Extensions.Logging;

namespace Buoy.Composition;

/// <summary>
/// Writes the cluster daemon's log to the targets in the logging section of corosync.conf: file, standard error and
/// syslog. A failing target is reported once on standard error, and never stops the daemon.
/// </summary>
internal sealed class DaemonLog : IDisposable
{
    private static readonly string[] Facilities =
    [
        "kern", "user", "mail", "daemon", "auth", "syslog", "lpr", "news", "uucp", "cron", "authpriv", "ftp", "ntp",
        "audit", "alert",
        "clock", "local0", "local1", "local2", "local3", "local4", "local5", "local6", "local7",
    ];

    /// <summary>The priority names, indexed by their severity in syslog(3).</summary>
    private static readonly string[] Priorities =
        ["emerg", "alert", "crit", "err", "warning", "notice", "info", "debug"];

    private readonly LoggingSettings _settings;
    private readonly int _facility;
    private readonly SystemLog? _syslog;

    /// <summary>Opened in advance, because opening it needs a free file descriptor.</summary>
    private readonly TextWriter _error = Console.Error;
    /// <summary>Those who may use the tools, such as <c>crm corosync log</c>.</summary>
    private readonly int? _readers = ProcessAccounts.FindGroup("haclient");
    private LogFile? _file;
    private readonly DiskQueue? _disk;
    private bool _fileFails;
    private int _dropped;

    public DaemonLog(LoggingSettings settings)
    {
        _settings = settings;
        _facility = Math.Max(0, Array.IndexOf(Facilities, settings.SyslogFacility));
        _syslog = settings.ToSyslog ? new SystemLog("buoy") : null;
        _disk = settings.ToLogfile ? new DiskQueue("log-file") : null;
        Open();
    }

    /// <summary>
    /// Opens the log file again, even if it could not be written before. Called on SIGHUP and corosync-cfgtool -L.
    /// </summary>
    public void Open() => _ = _disk?.Run(OpenFile, OnFileFailed, DiskQueue.ShortMs);

    private void OpenFile()
    {
        _file?.Dispose();
        _file = null;
        if (_settings is { ToLogfile: true, Logfile: { } path })
        {
            try
            {
                _file = new LogFile(path, _readers);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException or LinuxException)
            {
                WriteError($"buoy cluster: logging.logfile {path} cannot be written: {e.Message}");
            }
        }
    }

    /// <summary>Writes a line to every target.</summary>
    public void Write(LogLevel level, string line) => WriteEach(level, level, line, [""]);

    /// <summary>
    /// Writes the lines that a balancer has printed, as information. They pass the priorities like warnings, because
    /// a priority that quiets the cluster must not drop the access log.
    /// </summary>
    public void Relay(string prefix, IReadOnlyList<string> texts) =>
        WriteEach(LogLevel.Information, LogLevel.Warning, prefix, texts);

    /// <summary>Writes a line for each text. The file and standard error get all of them in one write.</summary>
    private void WriteEach(LogLevel level, LogLevel filterLevel, string prefix, IReadOnlyList<string> texts)
    {
        string time = _settings.Timestamp == "off"
            ? ""
            : DateTimeOffset.Now.ToString("MMM dd HH:mm:ss.fff ", CultureInfo.InvariantCulture);
        string lines = time + prefix + string.Join($"\n{time}{prefix}", texts);

        // A container's log file is lost when it stops, and it has no syslog.
        if (_settings.ToStderr || ContainerInit.IsThisProcess)
        {
            WriteError(lines);
        }

        int severity = SeverityOf(filterLevel);
        if (Passes(severity, _settings.LogfilePriority) && _disk?.Run(() => WriteFile(lines), OnFileFailed) == false)
        {
            Interlocked.Add(ref _dropped, texts.Count);
        }

        if (_syslog is not null && Passes(severity, _settings.SyslogPriority))
        {
            // Syslog adds its own timestamp to each line.
            _ = _syslog.WriteEach((_facility * 8) + SeverityOf(level), prefix, texts);
        }
    }

    private static int SeverityOf(LogLevel level) => level switch
    {
        LogLevel.Critical => 2,
        LogLevel.Error => 3,
        LogLevel.Warning => 4,
        LogLevel.Information => 6,
        _ => 7,
    };

    private void WriteFile(string line)
    {
        _file?.WriteLine(line);
        _fileFails = false;
        int dropped = Interlocked.Exchange(ref _dropped, 0);
        if (dropped > 0)
        {
            _file?.WriteLine($"buoy cluster: {dropped} lines were dropped, because this disk was too slow");
        }
    }

    /// <summary>
    /// Only reports the failure, because a full disk must not take the floating IP down. The next log line tries the
    /// file again.
    /// </summary>
    private void OnFileFailed(string why)
    {
        if (!_fileFails)
        {
            _fileFails = true;
            WriteError($"buoy cluster: cannot write the log file any more: {why}");
        }
    }

    private void WriteError(string line)
    {
        try
        {
            _error.WriteLine(line);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Standard error is closed or on a full disk, and no place is left to report that.
        }
    }

    /// <summary>
    /// Returns whether a line is at least as severe as logfile_priority or syslog_priority. With debug on, every line
    /// passes.
    /// </summary>
    private bool Passes(int severity, string priority) => _settings.Debug
        || severity <= (priority == "error" ? 3 : Array.IndexOf(Priorities, priority));

    /// <inheritdoc/>
    public void Dispose()
    {
        _ = _disk?.Run(() => _file?.Dispose(), OnFileFailed);
        _disk?.Dispose();
        _syslog?.Dispose();
    }
}

using Buoy.Balancer.Control;
using Buoy.Balancer.Language;
using Buoy.Linux.Files;

namespace Buoy.Balancer.Host;

/// <summary>Writes start-up messages as HAProxy does: the first one is preceded by the version.</summary>
internal sealed class Messages(TextWriter output, bool quiet)
{
    private const int StandardError = 2;

    private readonly bool _isJournal = IsJournal();
    private readonly System.Text.StringBuilder _written = new();
    private bool _headWritten;

    /// <summary>All start-up messages written so far.</summary>
    public string Written => _written.ToString();

    /// <summary>The PID shown in messages. A worker uses its master's PID until it has started.</summary>
    public int ProcessId { get; set; } = Environment.ProcessId;

    public int Warnings { get; private set; }

    /// <summary>Whether there were warnings that count for <c>zero-warning</c>. Advisory ones do not.</summary>
    public bool HasWarnings { get; private set; }

    public void Write(IEnumerable<Diagnostic> diagnostics)
    {
        foreach (var d in diagnostics)
        {
            bool before = HasWarnings;
            Write(d.Severity, d.Text);
            if (d.Advisory)
            {
                HasWarnings = before;
            }
        }
    }

    /// <summary>
    /// Called when a reload begins, so that its first warning or alert is preceded by the version again.
    /// </summary>
    public void Begin() => _headWritten = false;

    /// <summary>
    /// Called when the start is complete. Later messages show this process's own PID, and are not preceded by the
    /// version.
    /// </summary>
    public void Started()
    {
        _headWritten = true;
        ProcessId = Environment.ProcessId;
    }

    public void Write(Severity severity, string text)
    {
        HasWarnings |= severity == Severity.Warning;
        if (severity == Severity.Warning)
        {
            Warnings++;
        }

        if (quiet)
        {
            return;
        }

        if (!_headWritten && severity >= Severity.Warning)
        {
            _headWritten = true;
            Line(Severity.Notice, $"haproxy version is {BalancerVersion.Compatible}");
            Line(Severity.Notice, $"path to executable is {Environment.ProcessPath}");
        }

        Line(severity, text);
    }

    /// <summary>Writes a message at run time. It is not recorded among the start-up messages.</summary>
    public void Log(Severity severity, string text)
    {
        if (severity == Severity.Warning)
        {
            Warnings++;
        }

        if (!quiet)
        {
            output.WriteLine(new Diagnostic(severity, text).Format(ProcessId));
        }
    }

    private void Line(Severity severity, string text)
    {
        string line = new Diagnostic(severity, text).Format(ProcessId);
        _written.Append(line).Append('\n');
        output.WriteLine(_isJournal ? Catalog.BalancerMessages.WithoutQuotedWords(line) : line);
    }

    /// <summary>systemd names the journal's stream by its device and inode (systemd.exec(5)).</summary>
    private static bool IsJournal() => Environment.GetEnvironmentVariable("JOURNAL_STREAM") is { } stream
        && FileIdentity.Of(StandardError) is { } own
        && stream.EndsWith($":{own.Inode}", StringComparison.Ordinal);
}

using Buoy.Balancer.Control;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Host;

/// <summary>Writes start-up messages as HAProxy does: the first one is preceded by the version.</summary>
internal sealed class Messages(TextWriter output, bool quiet)
{
    private readonly System.Text.StringBuilder _written = new();
    private bool _headWritten;

    /// <summary>All that was written.</summary>
    public string Written => _written.ToString();

    /// <summary>The process that speaks: a worker speaks for its master until it runs.</summary>
    public int ProcessId { get; set; } = Environment.ProcessId;

    public int Warnings { get; private set; }

    /// <summary>Were there warnings?</summary>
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

    /// <summary>A new start begins: its first warning or alert is preceded by the version again.</summary>
    public void Begin() => _headWritten = false;

    /// <summary>The start is over and this process speaks for itself; the version need not be said again.</summary>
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

    /// <summary>A message of the running process, which is none of its start's.</summary>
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
        output.WriteLine(line);
    }
}

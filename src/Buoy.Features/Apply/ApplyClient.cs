using System.Text.Json;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Features.Apply.Commits;
using Buoy.Shell.Cluster;
using Buoy.Shell.Terminal;

namespace Buoy.Features.Apply;

/// <summary>
/// Asks the daemon for an apply, and prints what it reports. The apply goes on if this process ends. Throws
/// <see cref="CibException"/>.
/// </summary>
internal sealed class ApplyClient(ControlConnection daemon, TextWriter output, TextWriter errors)
{
    /// <summary>The status will name a backend without a server, once the new balancer has reported it.</summary>
    public bool HasDownBackend { get; private set; }

    /// <inheritdoc cref="ApplyEnd.HasUncheckedBackend"/>
    public bool HasUncheckedBackend { get; private set; }

    /// <summary>Puts a question to the operator, and returns the reply. Null without a terminal.</summary>
    public Func<string, string?>? Ask { get; init; }

    public static string User => Environment.GetEnvironmentVariable("SUDO_USER") ?? Environment.UserName;

    public void Run(ApplyRequest request)
    {
        request = request with { User = User };
        if (request is { IsUndo: true, NeedsConsent: true, IsForced: false, IsDryRun: false } && Ask is not null)
        {
            ConfirmOlderChange(request.Resource);
        }

        var end = Follow(request);
        if (end.MayRetry)
        {
            // A node that has just joined learns of the balancer through its probe.
            daemon.Call(ControlCommand.WaitIdle, null, ("timeout", "60"));
            end = Follow(request);
        }

        while (end.Question is { } question && Ask is not null)
        {
            bool agrees = Agrees("Apply this change?");
            end = agrees ? Follow(request with { Consent = question }) : new(ApplyTexts.Unchanged);
        }

        HasDownBackend = end.HasDownBackend;
        HasUncheckedBackend = end.HasUncheckedBackend;
        if (end.Error is { } error)
        {
            throw new CibException(ControlStatus.Error, TerminalSecrets.ForErrors(error));
        }
    }

    private bool Agrees(string question) => Ask!($"{question} [y/N] ")?.Trim().ToLowerInvariant() is "y" or "yes";

    /// <summary>An operator who has just reloaded a wrong list means that, and would lose an older change.</summary>
    private void ConfirmOlderChange(string? resource)
    {
        var reports = daemon.Membership().Sharing?.Revisions ?? [];
        if (reports.Where(report => resource is null || report.Resource == resource).ToList() is not [var only])
        {
            return;
        }

        var list = new RevisionList(only.Revisions);
        if (list.LastChange is not { } undone || list.DataAfter(undone) is not { } data)
        {
            return;
        }

        output.Write($"A list or a certificate has changed last. {ApplyTexts.WayBefore(data, list)}");
        string made = $"{undone.At.ToLocalTime():yyyy-MM-dd HH:mm}";
        if (!Agrees($"Keep it, and take back revision {undone.Number} of {made}?"))
        {
            throw new CibException(ControlStatus.Error, ApplyTexts.Unchanged);
        }
    }

    private ApplyEnd Follow(ApplyRequest request)
    {
        var progress = Call(request);
        while (true)
        {
            foreach (var line in progress.Output)
            {
                Print(line);
            }

            if (progress.End is { } end)
            {
                return end;
            }

            progress = Call(new ApplyRequest(request.Resource) { Id = progress.Id });
        }
    }

    private ApplyProgress Call(ApplyRequest request)
    {
        try
        {
            string json =
                daemon.Call(FileCommand.Apply, JsonSerializer.Serialize(request, FileJson.Default.ApplyRequest));
            return JsonSerializer.Deserialize(json, FileJson.Default.ApplyProgress)!;
        }
        catch (CibException e) when (request.Id is not null)
        {
            throw new CibException(ControlStatus.Error, $"the result is not known here: {e.Message}\n"
                + "if the files were loaded, the daemons judge them all the same; buoy revisions shows what serves");
        }
    }

    private void Print(ApplyOutput line)
    {
        if (!line.IsWarning)
        {
            output.Write(TerminalSecrets.ForOutput(line.Text));
            return;
        }

        try
        {
            errors.Write($"WARNING: {TerminalSecrets.ForErrors(line.Text)}\n");
        }
        catch (IOException)
        {
            // A warning that cannot be written must not change the exit status.
        }
    }
}

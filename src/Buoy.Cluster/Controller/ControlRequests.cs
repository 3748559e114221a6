using System.Text.Json;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Cib.Access;
using Buoy.Cluster.Controller.Attributes;
using Buoy.Cluster.Controller.Fencing;
using Buoy.Cluster.Controller.Transitions;
using Buoy.Cluster.Controller.Validation;
using Buoy.Control;

namespace Buoy.Cluster.Controller;

/// <summary>
/// Checks the requests of local tools, and answers them or passes them to the responsible part of the controller.
/// </summary>
internal sealed class ControlRequests(
    ControllerContext context, ViewState state, DeferredChanges heldChanges, FailureCleanup cleanup,
    IdleWaiters waiters,
    FailoverHistory failovers, NodeShutdown shutdown, AttributeManager attributes, FencingManager fencing,
    ChangeDryRun trial)
{
    public void Ask(long id, ControlRequest r)
    {
        try
        {
            Route(id, r);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // It is safe to continue, because a request changes the replica only through the messages that it sends.
            context.Log(new LogEvent.InternalError("request", e));
            context.Refuse(id, ControlStatus.Error, $"a fault of this program: {e.Message}");
        }
    }

    /// <summary>Returns as much of the CIB as the request's user may read.</summary>
    public ControlResponse QueryCib(ControlRequest r)
    {
        var seen = Access(r) is { } access ? access.Readable(context.Cib.Root) : context.Cib.Root;
        if (seen is null)
        {
            return new(ControlStatus.NoPermission, "", "permission to read the CIB denied");
        }

        return new(ControlStatus.Ok, seen.ToString());
    }

    private void Route(long id, ControlRequest r)
    {
        switch (r.Command)
        {
            case ControlCommand.Cleanup or AttributeCommand.Update when Access(r) is { } access
                && !MayChangeStatus(access):
                context.Refuse(id, ControlStatus.NoPermission, "permission to change the status denied");
                break;
            case ControlCommand.CibQuery:
                context.Effects.Add(new RespondToControl(id, QueryCib(r)));
                break;
            case ControlCommand.CibApply:
                AskApply(id, r);
                break;
            case ControlCommand.ShowConflict or ControlCommand.DismissConflict:
                AskConflict(id, r);
                break;
            case ControlCommand.Cleanup:
                cleanup.Ask(id, r);
                break;
            case ControlCommand.WaitIdle:
                waiters.Ask(id, r);
                break;
            case ControlCommand.History:
                context.Respond(id,
                    JsonSerializer.Serialize([.. failovers.All], ControlJson.Default.ListFailoverRecord));
                break;
            case ControlCommand.Explain:
                AskExplain(id, r);
                break;
            case ControlCommand.Shutdown:
                shutdown.Begin(id);
                break;
            case AttributeCommand.Update or AttributeCommand.Query or AttributeCommand.Refresh:
                attributes.Ask(id, r);
                break;
            case FencingCommand.Fence or FencingCommand.Confirm or FencingCommand.History or FencingCommand.Forget
                or FencingCommand.Devices:
                fencing.Ask(id, r);
                break;
            default:
                context.Refuse(id, ControlStatus.Usage, $"unknown command '{r.Command}'");
                break;
        }
    }

    private void AskApply(long id, ControlRequest r)
    {
        List<CibOperation>? operations = null;
        string reason = "the body is missing";
        try
        {
            operations = r.Body is null ? null : JsonSerializer.Deserialize(r.Body, CibJson.Default.ListCibOperation);
        }
        catch (JsonException e)
        {
            reason = e.Message;
        }

        if (operations is null || operations.Contains(null!))
        {
            context.Refuse(id, ControlStatus.Usage, $"cib-apply expects a list of CIB operations as JSON: {reason}");
            return;
        }

        var change = new ApplyMessage(context.NodeId, id, operations, r.Arguments.GetValueOrDefault("expect"),
            StatusWriter.XmlText(r.Arguments.GetValueOrDefault("client", "buoy")),
            StatusWriter.XmlText(r.Arguments.GetValueOrDefault("user", "root")), context.WallSeconds);
        if (ChangeDryRun.Excess(change) is { } excess)
        {
            context.Refuse(id, ControlStatus.Invalid, excess);
            return;
        }

        if (Access(r) is { } access && Denied(access, operations) is { } why)
        {
            context.Refuse(id, ControlStatus.NoPermission, why);
            return;
        }

        if (state.Established && operations.All(static o => o.Section == "status"))
        {
            // Status changes are not deferred: agents are running by now, and need their node attributes set within
            // their operation's timeout.
            trial.Submit(change);
            return;
        }

        heldChanges.Add(change);
        heldChanges.WaitUntil(state.RejoinsUntil);
    }

    private void AskConflict(long id, ControlRequest r)
    {
        string name = r.Arguments.GetValueOrDefault("id", "");
        var found = context.Cib.History.Conflicts.Where(c => name == "all" || c.Id == name).ToList();
        if (found.Count == 0 && name != "all")
        {
            context.Refuse(id, ControlStatus.NoSuchObject, $"there is no conflict '{name}': crm status lists the ids");
        }
        else if (r.Command == ControlCommand.ShowConflict || found.Count == 0)
        {
            context.Respond(id, string.Concat(
                found.Where(static c => c.Xml != "").Select(static c => $"{XElement.Parse(c.Xml)}\n")));
        }
        else
        {
            string user = StatusWriter.XmlText(r.Arguments.GetValueOrDefault("user", "root"));
            context.Send(new ApplyMessage(context.NodeId, id, [], null, "crm", user, context.WallSeconds)
            {
                Dismisses = [.. found.Select(static c => c.Id)],
            });
        }
    }

    /// <summary>Returns the ACLs that apply to the requesting user, or null if the user is unrestricted.</summary>
    private CibAccess? Access(ControlRequest r)
    {
        var access = CibAccess.Of(context.Cib.Root, r.Arguments.GetValueOrDefault("user", "root"),
            r.Arguments.GetValueOrDefault("groups", "").Split(','));

        // The readers' group may read the CIB, unless a role says what this user may see.
        bool isQuery = r.Command is ControlCommand.CibQuery or ControlCommand.Facts;
        bool isPlainReader = isQuery && r.Arguments.ContainsKey(ControlPaths.ReaderGroup)
            && access is { HasRole: false };
        return isPlainReader ? null : access;
    }

    /// <summary>
    /// Returns whether the user may write the status section, which holds operation histories and transient attributes.
    /// </summary>
    private bool MayChangeStatus(CibAccess access)
    {
        var after = new XElement(context.Cib.Root);
        after.Element("status")?.SetAttributeValue("changed", "");
        return access.Refusal(context.Cib.Root, after) is null;
    }

    /// <summary>
    /// Returns why the ACLs forbid a change, or null. An invalid change also gives null, since it fails later with its
    /// own error.
    /// </summary>
    private string? Denied(CibAccess access, List<CibOperation> operations)
    {
        try
        {
            return access.Refusal(context.Cib.Root, CibEditing.Apply(context.Cib.Root, operations));
        }
        catch (CibException)
        {
            return null;
        }
    }

    private void AskExplain(long id, ControlRequest r)
    {
        if (r.Arguments.GetValueOrDefault("resource") is not { Length: > 0 } resource)
        {
            context.Refuse(id, ControlStatus.Usage, "explain expects the argument resource");
        }
        else
        {
            Explain(id, resource);
        }
    }

    private void Explain(long id, string resource)
    {
        if (context.Options.Scheduler.Explain(context.Cib.Root, context.Now.Wall, resource) is not { } text)
        {
            context.Refuse(id, ControlStatus.NoSuchObject, $"there is no resource '{resource}'");
        }
        else
        {
            context.Respond(id, text);
        }
    }
}

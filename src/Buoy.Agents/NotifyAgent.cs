using Buoy.Catalog;
using Buoy.Linux;

namespace Buoy.Agents;

/// <summary>ocf:buoy:Notify. A new daemon knows no role, so it runs the commands again as after a boot.</summary>
/// <param name="hasFailed">Whether a check has failed on this node.</param>
internal sealed class NotifyAgent(EventLoop loop, AgentExecutorOptions options, Func<string, bool> hasFailed) : IAgent
{
    private const string Active = "on_active", Stopped = "on_stop";

    /// <summary>The role of each resource, as the parameter that holds its command.</summary>
    private readonly Dictionary<string, string> _roles = [];

    public IRunningOperation? Start(AgentRequest request, Action<Outcome> end)
    {
        var reader = new ParameterReader(BuiltInAgents.Notify, request.Attributes);
        string before = _roles.GetValueOrDefault(request.ResourceId, Stopped);
        string passive = (reader.Given("checks") ?? "").Split(' ').Any(hasFailed) ? "on_fault" : "on_passive";
        string role = request.Task switch
        {
            "promote" => Active,
            "stop" => Stopped,
            "start" or "demote" => passive,
            "monitor" when before is not (Active or Stopped) && request.IntervalMs > 0 => passive,
            _ => before,
        };
        var outcome = request.Task switch
        {
            "monitor" => new Outcome(role == Active ? Ocf.Promoted : role == Stopped ? Ocf.NotRunning : Ocf.Ok),
            "start" or "stop" or "promote" or "demote" or "validate-all" => new Outcome(Ocf.Ok),
            "meta-data" => new Outcome(Ocf.Ok, Output: BuiltInAgents.Notify.MetaData()),
            _ => new Outcome(Ocf.Unimplemented, $"Notify has no action {request.Task}"),
        };
        _roles[request.ResourceId] = role;
        if (role == before || reader.Given(role) is not { } command)
        {
            end(outcome);
            return null;
        }

        // Not aborted with a cancelled monitor: the command runs once, so it must run to its end.
        _ = UserCommand.Run(loop, options, request, command, reader.Text("user")!, result =>
        {
            if (result.Rc != Ocf.Ok)
            {
                options.Log(new AgentLogLine(request.ResourceId, request.Task, true, $"{role}: {result.Reason}"));
            }

            end(outcome);
        });
        return null;
    }
}

using Buoy.Linux.Files;

namespace Buoy.Balancer.Health;

/// <summary><c>agent-file</c>: the number in a file takes the place of an agent's reply.</summary>
/// <param name="Factor">
/// The number times this is added to the server's weight. With 0, any other number than 0 takes the server down.
/// </param>
public sealed record AgentFile(string Path, int Factor)
{
    private const int MaxWeight = 256;

    /// <param name="configured">The weight in the server's line.</param>
    /// <param name="present">The weight that the server has now.</param>
    public CheckReport Read(int configured, int present)
    {
        long number;
        try
        {
            number = NumberFile.Read(Path) ?? 0;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // As with an agent that cannot be reached, the server keeps its state.
            return new(CheckStatus.Checked, 0, "its file cannot be read");
        }

        bool isDown = Factor == 0 ? number != 0 : number * Factor <= int.MinValue;
        long weight = Math.Clamp(configured + (number * Factor), 0, MaxWeight);
        string change = Factor == 0 || weight == present ? "" : $" weight:{weight}";
        var reply = AgentReply.Read($"{(isDown ? "down" : "up")}{change} #its file has {number}");
        return new(reply.Status, 0, reply.Info) { Agent = reply };
    }
}

using Buoy.Scheduler.Model;
using Buoy.Scheduler.Unpack;

namespace Buoy.Scheduler.Placement;

/// <summary>
/// Node health (scheduler.md, "Scores"): the sum of all <c>#health...</c> attributes under the chosen strategy.
/// </summary>
internal static class Health
{
    public static int Value(ClusterOptions options, Node node)
    {
        if (options.HealthStrategy == "none")
        {
            return 0;
        }

        int sum = options.HealthStrategy == "progressive" ? options.HealthBase : 0;
        foreach ((string name, string value) in node.Attributes)
        {
            if (name.StartsWith("#health", StringComparison.Ordinal))
            {
                sum = Score.Add(sum, ScoreOfAttribute(options, value));
            }
        }

        return sum;
    }

    /// <summary>Returns the score of one health attribute's value.</summary>
    public static int ScoreOfAttribute(ClusterOptions options, string value)
    {
        (int green, int yellow, int red) = options.HealthStrategy switch
        {
            "migrate-on-red" => (0, 0, -Score.Infinity),
            "only-green" => (0, -Score.Infinity, -Score.Infinity),
            "progressive" or "custom" => (options.HealthGreen, options.HealthYellow, options.HealthRed),
            _ => (0, 0, 0),
        };
        return value.ToLowerInvariant() switch
        {
            "green" => green,
            "yellow" => yellow,
            "red" => red,
            _ => Score.Parse(value) ?? 0,
        };
    }

    /// <summary>Returns the text that follows a node's name in the node list, or null if the node is healthy.</summary>
    public static string? Text(ClusterOptions options, Node node)
    {
        if (options.HealthStrategy == "none")
        {
            return null;
        }

        bool red = false, yellow = false;
        foreach ((string name, string value) in node.Attributes)
        {
            if (!name.StartsWith("#health", StringComparison.Ordinal))
            {
                continue;
            }

            int score = ScoreOfAttribute(options, value);
            bool named = value.Equals("yellow", StringComparison.OrdinalIgnoreCase);
            red |= value.Equals("red", StringComparison.OrdinalIgnoreCase) || (!named && score <= RedScore(options));
            yellow |= named || (score <= YellowScore(options) && (score < 0 || YellowScore(options) > 0));
        }

        if (red)
        {
            return "health is RED";
        }

        if (yellow)
        {
            return "health is YELLOW";
        }

        return null;
    }

    private static int YellowScore(ClusterOptions options)
    {
        if (options.HealthStrategy is "progressive" or "custom")
        {
            return options.HealthYellow;
        }

        if (options.HealthStrategy == "only-green")
        {
            return -Score.Infinity;
        }

        return 0;
    }

    private static int RedScore(ClusterOptions options)
    {
        if (options.HealthStrategy is "progressive" or "custom")
        {
            return options.HealthRed;
        }

        return -Score.Infinity;
    }
}

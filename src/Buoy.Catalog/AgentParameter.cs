namespace Buoy.Catalog;

/// <summary>What the value of a parameter is, as the OCF resource agent API names it.</summary>
public enum ParameterType
{
    /// <summary>A text.</summary>
    String,

    /// <summary>true or false, and their other spellings.</summary>
    Boolean,

    /// <summary>A whole number.</summary>
    Integer,

    /// <summary>A time with its unit, as 30min.</summary>
    Time,
}

/// <summary>A parameter that a built-in agent takes.</summary>
/// <param name="Default">The value that applies if the parameter is not given, or null if there is none.</param>
/// <param name="Short">The short description, for lists.</param>
/// <param name="Long">The full description.</param>
public sealed record AgentParameter(string Name, ParameterType Type, string? Default, string Short, string Long)
{
    /// <summary>The agent does not start without it.</summary>
    public bool IsRequired { get; init; }

    /// <summary>No two resources of the agent may have the same value.</summary>
    public bool IsUnique { get; init; }

    /// <summary>A change takes effect without a restart of the resource.</summary>
    public bool IsReloadable { get; init; }

    /// <summary>
    /// Why this parameter of the replaced OCF agent is not supported, or null if it is. Only a value that turns such a
    /// parameter off is accepted.
    /// </summary>
    public string? Unavailable { get; init; }

    /// <summary>The parameter has no effect outside a clone, so it is refused only in a clone.</summary>
    public bool IsForClones { get; init; }

    /// <summary>The description that users see.</summary>
    public string Explanation
    {
        get
        {
            if (Unavailable is null)
            {
                return Long;
            }

            if (IsForClones)
            {
                return $"It has no effect, and is refused in a clone: {Unavailable}.";
            }

            return $"Not available: {Unavailable}. Only a value that turns it off is taken.";
        }
    }
}

"""Who led when, for any protocol with leaders. These checks only measure."""
